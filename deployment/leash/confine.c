// Takes away everything that QEMU or a storage daemon could use against the host: root, capabilities, the file system
// (Landlock), and the network and new processes (seccomp). What the VM needs, it gets from its broker.

#define _GNU_SOURCE
#include "confine.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <linux/audit.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

// Adding the PID gives each process its own user without any bookkeeping. Landlock hides the files that they own from
// each other, so an ID can be reused. Their common group owns the taps. TunnelFirewall and ConfinementSettings repeat these numbers.
enum { FIRST_USER = 0x70000000, GROUP = FIRST_USER };

static bool failed(const char *what) {
    fprintf(stderr, "belay-leash: cannot %s: %s\n", what, strerror(errno));
    return false;
}

// --- User and capabilities ----------------------------------------------------------------------------

static struct __user_cap_header_struct capability_header = {.version = _LINUX_CAPABILITY_VERSION_3};

// Without KILL, neither the watchdog nor its death could stop another user's process (safety rule 9).
// The node needs DAC_OVERRIDE for the child's /proc entries.
static bool has_capabilities(void) {
    static const struct { int bit; const char *name; } needed[] = {
        {CAP_DAC_OVERRIDE, "DAC_OVERRIDE"}, {CAP_KILL, "KILL"},     {CAP_SETGID, "SETGID"},
        {CAP_SETPCAP, "SETPCAP"},           {CAP_SETUID, "SETUID"}, {CAP_SYS_PTRACE, "SYS_PTRACE"}};
    struct __user_cap_data_struct own[2] = {0};
    if (syscall(SYS_capget, &capability_header, own) != 0) return failed("read capabilities");
    char missing[128] = "";
    for (size_t i = 0; i < COUNT(needed); i++)
        if (!(own[0].effective >> needed[i].bit & 1)) strcat(strcat(missing, ", "), needed[i].name);
    if (*missing) fprintf(stderr, "belay-leash: missing capabilities: %s\n", missing + 2);
    return !*missing;
}

// A JVM cannot be started through /proc/self/fd. If it lies below a private directory, as in a checkout, the process
// keeps the right to search directories. Landlock still decides what it may read.
static bool keep_search_capability(void) {
    struct __user_cap_data_struct sets[2] = {{.effective = 1 << CAP_DAC_READ_SEARCH}};
    sets[0].permitted = sets[0].inheritable = sets[0].effective;
    return syscall(SYS_capset, &capability_header, sets) == 0
        && prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_DAC_READ_SEARCH, 0, 0) == 0;
}

static bool is_public(const char *path) {
    char part[PATH_MAX];
    snprintf(part, sizeof part, "%s", path);
    for (char *end = part + strlen(part); end && end > part; end = strrchr(part, '/')) {
        struct stat file;
        *end = 0;
        if (stat(part, &file) != 0 || !(file.st_mode & (S_ISDIR(file.st_mode) ? S_IXOTH : S_IROTH))) return false;
    }
    return true;
}

static bool drop_privileges(bool keeps_search) {
    uid_t id = FIRST_USER + getpid();
    struct __user_cap_data_struct none[2] = {0};
    for (int bit = 0; prctl(PR_CAPBSET_READ, bit, 0, 0, 0) >= 0; bit++)
        if (!(keeps_search && bit == CAP_DAC_READ_SEARCH) && prctl(PR_CAPBSET_DROP, bit, 0, 0, 0) != 0)
            return failed("drop capabilities");
    if (keeps_search) prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0);
    if (setgroups(0, NULL) != 0 || setresgid(GROUP, GROUP, GROUP) != 0 || setresuid(id, id, id) != 0)
        return failed("switch to an unprivileged user");
    if (keeps_search && !keep_search_capability()) return failed("reach software in a private directory");
    if ((!keeps_search && syscall(SYS_capset, &capability_header, none) != 0) || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return failed("drop capabilities");
    return true;
}

// --- Files --------------------------------------------------------------------------------------------

enum {
    READ = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR,
    RUN = READ | LANDLOCK_ACCESS_FS_EXECUTE,
    // No links or special files, which could mislead the node when it reads the directory.
    PLAIN_FILES = READ | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG | LANDLOCK_ACCESS_FS_REMOVE_FILE,
    // All rights of Landlock's first version. The seccomp filter covers truncate(), which that lacks.
    ALL = 2 * LANDLOCK_ACCESS_FS_MAKE_SYM - 1,
};

// A path that is missing stays inaccessible.
static void allow(int rules, int directory, const char *path, int access) {
    struct landlock_path_beneath_attr rule = {access, openat(directory, path, O_PATH | O_CLOEXEC)};
    struct stat file;
    if (rule.parent_fd < 0) return;
    if (fstat(rule.parent_fd, &file) == 0 && !S_ISDIR(file.st_mode)) rule.allowed_access &= ~LANDLOCK_ACCESS_FS_READ_DIR;
    syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    close(rule.parent_fd);
}

static void allow_software(int rules, int directory, const char *prefix) {
    static const char *const parts[] = {"bin", "lib", "lib64", "share", "usr/bin", "usr/lib", "usr/lib64", "usr/share"};
    for (size_t i = 0; i < COUNT(parts); i++) {
        char path[32];
        snprintf(path, sizeof path, "%s/%s", prefix, parts[i]);
        allow(rules, directory, path, RUN);
    }
}

static int file_rules(const char *program, int directory) {
    static const char *const readable[] = {"/etc/ld.so.cache", "/etc/localtime", "/dev/urandom", "/proc/self",
        "/proc/cpuinfo", "/proc/sys/vm", "/sys/devices/system", "/sys/kernel/mm", "/sys/module"};
    struct landlock_ruleset_attr handled = {.handled_access_fs = ALL};
    int rules = syscall(SYS_landlock_create_ruleset, &handled, sizeof handled, 0);
    if (rules < 0) return failed("use Landlock, which must be enabled in the kernel"), -1;
    allow_software(rules, AT_FDCWD, "");
    // Elsewhere, ../lib might be /var/lib.
    const char *name = strrchr(program, '/');
    if (name && name - program >= 4 && !strncmp(name - 4, "/bin", 4)) allow_software(rules, directory, "..");
    allow(rules, AT_FDCWD, program, RUN);
    allow(rules, AT_FDCWD, "/dev/null", READ | LANDLOCK_ACCESS_FS_WRITE_FILE);
    for (size_t i = 0; i < COUNT(readable); i++) allow(rules, AT_FDCWD, readable[i], READ);
    return rules;
}

// --- System calls -------------------------------------------------------------------------------------

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define JUMP(test, value, yes, no) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, yes, no)
#define RETURN(action) BPF_STMT(BPF_RET | BPF_K, action)
#define ALLOW RETURN(SECCOMP_RET_ALLOW)
#define DENY(error) RETURN(SECCOMP_RET_ERRNO | (error))
#define ASK_BROKER RETURN(SECCOMP_RET_USER_NOTIF)
// The instructions for one system call. Every path through them must return.
#define ON(call, ...) JUMP(BPF_JEQ, SYS_##call, 0, COUNT(((struct sock_filter[]){__VA_ARGS__}))), __VA_ARGS__
#define DENY_FLAG(argument, flag) LOAD(args[argument]), JUMP(BPF_JSET, flag, 0, 1), DENY(EPERM), ALLOW
// Other sockets could send without connect().
#define ONLY_TCP_OR_UNIX_STREAMS \
    LOAD(args[0]), JUMP(BPF_JEQ, AF_UNIX, 3, 0), JUMP(BPF_JEQ, AF_INET, 2, 0), JUMP(BPF_JEQ, AF_INET6, 1, 0), DENY(EACCES), \
    LOAD(args[1]), BPF_STMT(BPF_ALU | BPF_AND | BPF_K, 0xf), JUMP(BPF_JEQ, SOCK_STREAM, 1, 0), DENY(EACCES), \
    LOAD(args[2]), JUMP(BPF_JEQ, 0, 2, 0), JUMP(BPF_JEQ, IPPROTO_TCP, 1, 0), DENY(EACCES), ALLOW

// Returns the descriptor on which the broker receives requests.
static int filter_system_calls(void) {
    struct sock_filter filter[] = {
        LOAD(arch), JUMP(BPF_JEQ, AUDIT_ARCH_X86_64, 1, 0), DENY(ENOSYS),
        LOAD(nr), JUMP(BPF_JGE, __X32_SYSCALL_BIT, 0, 1), DENY(ENOSYS),
        // Landlock's first version lets a read-only open truncate the file.
        ON(openat, LOAD(args[2]), BPF_STMT(BPF_ALU | BPF_AND | BPF_K, O_ACCMODE | O_TRUNC),
                   JUMP(BPF_JEQ, O_RDONLY | O_TRUNC, 1, 0), JUMP(BPF_JEQ, O_ACCMODE | O_TRUNC, 0, 1), DENY(EACCES), ASK_BROKER),
        ON(open, DENY_FLAG(1, O_TRUNC)),
        ON(openat2, DENY(ENOSYS)),
        ON(bind, ASK_BROKER),
        ON(connect, ASK_BROKER),
        ON(socket, ONLY_TCP_OR_UNIX_STREAMS),
        ON(socketpair, ONLY_TCP_OR_UNIX_STREAMS),
        // These would connect without the broker.
        ON(sendto, DENY_FLAG(3, MSG_FASTOPEN)),
        ON(sendmsg, DENY_FLAG(2, MSG_FASTOPEN)),
        ON(sendmmsg, DENY_FLAG(3, MSG_FASTOPEN)),
        ON(io_uring_setup, DENY(ENOSYS)),
        // So would a listener of the process's own, once the broker is gone.
        ON(seccomp, DENY_FLAG(1, SECCOMP_FILTER_FLAG_NEW_LISTENER)),
        // QEMU unlinks a socket before it binds it, and tolerates only this error.
        ON(unlink, DENY(ENOENT)),
        // swtpm fails unless it can change the mode of its socket and state file, which root owns. These do nothing.
        ON(chmod, DENY(0)),
        ON(fchmod, DENY(0)),
        ON(truncate, DENY(EACCES)),
        // No process may outlive the watchdog. The C library falls back from clone3 to clone.
        ON(clone, LOAD(args[0]), JUMP(BPF_JSET, CLONE_THREAD, 1, 0), DENY(EPERM), ALLOW),
        ON(clone3, DENY(ENOSYS)),
        ON(fork, DENY(EPERM)),
        ON(vfork, DENY(EPERM)),
        ON(prctl, LOAD(args[0]), JUMP(BPF_JEQ, PR_SET_PDEATHSIG, 0, 3),
                  LOAD(args[1]), JUMP(BPF_JEQ, SIGKILL, 1, 0), DENY(EPERM), ALLOW),
        // Unused, and common ways to attack the kernel.
        ON(open_by_handle_at, DENY(EPERM)),
        ON(unshare, DENY(EPERM)),
        ON(setns, DENY(EPERM)),
        ON(bpf, DENY(EPERM)),
        ON(perf_event_open, DENY(EPERM)),
        ON(ptrace, DENY(EPERM)),
        ON(add_key, DENY(EPERM)),
        ON(request_key, DENY(EPERM)),
        ON(keyctl, DENY(EPERM)),
        ALLOW,
    };
    struct sock_fprog program = {COUNT(filter), filter};
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &program);
}

// --- The broker ---------------------------------------------------------------------------------------

// A process of its own, because opening a file can hang and the watchdog must not. Returns a socket to it.
static int start_broker(const char *grants) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return -1;
    pid_t broker = fork();
    if (broker == 0) {
        dup2(ends[1], 0);
        close_range(3, ~0U, 0);
        execl("/proc/self/exe", BROKER_NAME, grants, (char *)NULL);
        _exit(127);
    }
    close(ends[1]);
    return broker < 0 ? -1 : ends[0];
}

static bool hand_over(int broker, int listener) {
    int error;
    if (send(broker, &listener, sizeof listener, MSG_NOSIGNAL) < 0 || read(broker, &error, sizeof error) != sizeof error)
        error = EPIPE;
    close(listener); // otherwise the process could approve its own requests
    errno = error;
    return !error || failed("attach the broker");
}

const char *confine(const char *grants, const char *program, bool keeps_directory, char *const *software) {
    static char path[PATH_MAX];
    if (!has_capabilities()) return NULL;
    snprintf(path, sizeof path, "%s", program);
    int directory = open(dirname(path), O_PATH | O_DIRECTORY);
    int rules = file_rules(program, directory);
    if (rules < 0) return NULL;
    if (keeps_directory) allow(rules, AT_FDCWD, ".", PLAIN_FILES);
    bool keeps_search = false;
    for (; *software; software++) {
        allow(rules, AT_FDCWD, *software, RUN);
        keeps_search |= !is_public(*software);
    }
    int broker = start_broker(grants);
    if (broker < 0) return failed("start the broker"), NULL;
    if ((!keeps_directory && chdir("/") != 0) || !drop_privileges(keeps_search)) return NULL;
    if (syscall(SYS_landlock_restrict_self, rules, 0) != 0) return failed("apply the Landlock rules"), NULL;
    int listener = filter_system_calls();
    if (listener < 0) return failed("install the seccomp filter"), NULL;
    if (!hand_over(broker, listener)) return NULL;
    if (*program != '/' || keeps_search || access(program, X_OK) == 0) return close(directory), program;
    // A checkout keeps QEMU below root's home directory, which the new user cannot enter.
    snprintf(path, sizeof path, "/proc/self/fd/%d%s", directory, strrchr(program, '/'));
    return path;
}
