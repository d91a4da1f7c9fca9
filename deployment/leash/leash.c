// The leash: parent of one QEMU or storage daemon, which it stops or kills when the server's lease runs out.
//
// The manager's JVM may hang, be stopped or die; this process keeps the promise for it. It holds one
// absolute deadline on CLOCK_BOOTTIME (which also runs while the machine sleeps) and acts a stated
// kill budget before it. It does nothing else, allocates nothing after start and is locked in memory.
// If the leash itself dies, the kernel kills the child (parent-death signal).
//
// The promise in one place: enforce() runs before anything is read, on every turn and before every
// command. So a leash that was stopped beyond its deadline acts first, and refuses the extension that
// waited in its socket meanwhile.
//
// A program that may be paused is stopped instead of killed, and held so until the quorum's word wakes it.
// If it holds a shared disk's lock, it is killed after a time limit, or as soon as another server needs the lock.
//
// README.md beside this file tells the commands and the status file.

#define _GNU_SOURCE
#include "confine.h"
#include "epoch.h"
#include "foreign.h"
#include "threads.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { CLIENTS = 16, LINE = 256, MOST_FILES = 1024, PAUSE_POLL_MS = 10 };

static const char usage[] =
    "usage: belay-leash --socket PATH --status PATH --deadline BOOTTIME_NS [--kill-budget MS] [--log PATH]\n"
    "                   [--lifeline ADDRESS:PORT] [--also-kill-group] [--confine GRANTS] [--directory PATH]\n"
    "                   (-- PROGRAM [ARGUMENT...] | --hold PID:START)\n"
    "       belay-leash --confine GRANTS [--software PATH]... -- PROGRAM [ARGUMENT...]   (in the foreground, no deadline)\n"
    "       belay-leash --tell SOCKET COMMAND...     (status, extend NS, wake NS, pause, pausable,\n"
    "                                                 pausable-for MS EPOCH FILE,\n"
    "                                                 killable, hurry, domain ID, arm NS, disarm, kill, expire)\n"
    "       belay-leash --now                        (prints CLOCK_BOOTTIME in ns)\n";

// What the command line asked for.
static const char *socket_path, *status_path, *log_path = "/dev/null", *lifeline_address, *child_directory, *grants_path;
enum { MOST_SOFTWARE = 8 };
static char *software[MOST_SOFTWARE + 1];
static int software_count;
static int64_t kill_budget = 100 * 1000000LL;
static bool kill_group;

// What is so.
static enum { RUNNING, PAUSED, KILLING, EXPIRED, ENDED } state = RUNNING; // KILLING, EXPIRED: SIGKILL is sent, the end not yet seen
static bool pausable;
static int64_t pause_limit; // zero: a pause may last forever
static int64_t paused_at;
static bool still; // PAUSED, and the kernel has said that it stands
static bool blocked; // PAUSED, and a thread was seen waiting in the kernel with its SIGSTOP pending
static int strikes; // so often it went on without our word
static int64_t still_by; // it is killed if it does not stand by then
static bool favoured; // it has the greatest weight until it stands
static int usual_nice; // what it had before
static pid_t child;
static unsigned long long child_start;
static int held = -1; // with --hold: the pidfd of a process that libvirt started
static bool armed = true;
static int64_t deadline;
static int timer, lifeline = -1;
static char ending[32] = "running"; // how it ended, for people and for the manager

static struct client { int fd; size_t length; char line[LINE]; } clients[CLIENTS];

static int64_t now(void) {
    struct timespec t;
    clock_gettime(CLOCK_BOOTTIME, &t);
    return t.tv_sec * 1000000000LL + t.tv_nsec;
}

#define fail(format, ...) (fprintf(stderr, "belay-leash: " format "\n", __VA_ARGS__), exit(1))

static bool write_file(const char *path, const char *text) {
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    bool whole = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);
    if (fd >= 0) close(fd);
    return whole;
}

static char *read_file(const char *path, char *text, size_t size) {
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : read(fd, text, size - 1);
    if (fd >= 0) close(fd);
    text[n > 0 ? n : 0] = 0;
    return text;
}

// --- The child ----------------------------------------------------------------------------------------

// Safe against a reused process number: only this process collects the child, and does so last.
static bool signal_child(int signal) {
    return (held >= 0 ? syscall(SYS_pidfd_send_signal, held, signal, NULL, 0) : kill(child, signal)) == 0;
}

static void kill_child(void) {
    stop_domain(); // first, so that the guest never sees its disks fail
    if (kill_group) kill(-child, SIGKILL);
    signal_child(SIGKILL);
}

// Stopping takes a moment, so a pause begins some time before the child would have to be killed.
static int64_t due(void) {
    return deadline - (pausable ? 3 : 1) * kill_budget;
}

static void set_timer(void) {
    int64_t at = state != PAUSED ? due() : still ? paused_at + pause_limit : still_by;
    if (at < 1) at = 1; // zero would mean "never"
    struct itimerspec when = {.it_value = {.tv_sec = at / 1000000000, .tv_nsec = at % 1000000000}};
    if (state == PAUSED ? still && !pause_limit : !armed) memset(&when, 0, sizeof when);
    if (timerfd_settime(timer, TFD_TIMER_ABSTIME, &when, NULL) != 0) kill_child(); // no clock, no life
}

// As the kernel has it now. Its signals tell less: a SIGCONT that comes while a program stops is told as a stop.
static bool stands(void) {
    if (held >= 0) return all_threads_stopped(child);
    siginfo_t seen = {0};
    return waitid(P_PID, child, &seen, WSTOPPED | WNOHANG | WNOWAIT) == 0 && seen.si_pid == child;
}

// Each thread needs a processor for a moment to stop. On an overloaded machine it would wait for that longer than it
// may, and be killed. Best effort.
static void favour_child(bool favour) {
    if (favour == favoured) return;
    if (favour) usual_nice = getpriority(PRIO_PROCESS, child);
    setpriority(PRIO_PGRP, getpgid(child), favour ? PRIO_MIN : usual_nice);
    favoured = favour;
}

static void allow_time_to_stop(void) {
    still_by = now() + kill_budget / 2;
    if (still_by < deadline - kill_budget) still_by = deadline - kill_budget;
    set_timer();
}

static void stop_child(void) {
    still = blocked = false;
    allow_time_to_stop();
    signal_child(SIGSTOP);
    favour_child(true);
}

// Whoever ends a system in order has every process go on first, this one, too.
static void hold_still(void) {
    if (stands()) {
        still = true;
        set_timer();
        favour_child(false);
        return;
    }
    if (still) {
        strikes++;
        stop_child();
    } else if (signal_child(SIGSTOP) && stop_all_threads(child)) { // repeated, because a SIGCONT undoes it
        // It only waits for a slow disk. Killing it would reboot the guest without canceling that request.
        blocked = true;
        allow_time_to_stop();
    }
    if (strikes < 3 && now() < still_by) return;
    kill_child();
    state = EXPIRED;
}

static void begin_pause(void) {
    state = PAUSED;
    paused_at = now();
    strikes = 0;
    stop_child();
}

static void limit_pause(void) {
    bool limited = state == PAUSED && pause_limit;
    // Starting the reader takes time, so it waits until the child has stopped.
    if (is_superseded(limited && (still || blocked)) || (limited && now() >= paused_at + pause_limit)) {
        kill_child();
        state = EXPIRED;
    }
}

static void enforce(void) {
    if (state == PAUSED) hold_still();
    limit_pause();
    if (state != RUNNING || !armed || now() < due()) return;
    if (pausable) {
        begin_pause();
    } else {
        kill_child();
        state = EXPIRED;
    }
}

// Field 22 of /proc/PID/stat: with the process number it names one process of this boot for good.
static unsigned long long start_time(pid_t pid) {
    char path[32], text[1024];
    snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    char *at = strrchr(read_file(path, text, sizeof text), ')');
    for (int field = 2; at && field < 22; field++) at = strchr(at + 1, ' ');
    return at ? strtoull(at + 1, NULL, 10) : 0;
}

static void write_status(void) {
    char boot[64], ended[32] = "", temporary[512], text[512];
    read_file("/proc/sys/kernel/random/boot_id", boot, sizeof boot);
    boot[strcspn(boot, "\n")] = 0;
    if (state == ENDED) snprintf(ended, sizeof ended, "ended=%lld\n", (long long)now());
    snprintf(text, sizeof text, "boot=%s\nleash=%d\nchild=%d\nstart=%llu\nstate=%s\n%s", boot, (int)getpid(),
             (int)child, child_start, ending, ended);
    snprintf(temporary, sizeof temporary, "%s.tmp", status_path);
    if (!write_file(temporary, text) || rename(temporary, status_path) != 0)
        dprintf(2, "belay-leash: cannot write %s: %s\n", status_path, strerror(errno));
}

// True once the child has ended and was collected.
static bool collect(void) {
    if (held >= 0) { // only its parent learns the exit status
        if (poll(&(struct pollfd){held, POLLIN, 0}, 1, 0) != 1) return false;
        strcpy(ending, state == EXPIRED ? "expired" : "gone");
        state = ENDED;
        return true;
    }
    siginfo_t seen = {0};
    if (waitid(P_PID, child, &seen, WEXITED | WNOHANG | WNOWAIT) != 0 || seen.si_pid != child) return false;
    stop_domain();
    if (kill_group) kill(-child, SIGKILL); // while the zombie still holds the group's number
    // Nothing is urgent any more. Collecting it in real time would spin in the kernel, for up
    // to a second, while whoever clears the child's /proc entries waits for this very processor.
    sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0});
    setpriority(PRIO_PROCESS, 0, -10);
    waitid(P_PID, child, &seen, WEXITED);
    if (state == EXPIRED) strcpy(ending, "expired");
    else snprintf(ending, sizeof ending, seen.si_code == CLD_EXITED ? "exited:%d" : "signalled:%d", seen.si_status);
    state = ENDED;
    return true;
}

// When nobody reads any more, the starter is gone; its successor will read the status file.
static void report_error(int pipe, int error) {
    ssize_t ignored = write(pipe, &error, sizeof error);
    (void)ignored;
    close(pipe);
}

static void become_child(pid_t leash, int report, char **program) {
    setsid(); // a group of its own to kill, and its own share of the processor
    // Whatever weight the manager gave itself is not for guests.
    sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){0});
    setpriority(PRIO_PROCESS, 0, 0);
    write_file("/proc/self/oom_score_adj", "0");
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    for (int s = 1; s < 32; s++) signal(s, SIG_DFL);
    if (child_directory && chdir(child_directory) != 0) {
        report_error(report, errno);
        _exit(127);
    }
    const char *path = grants_path ? confine(grants_path, program[0], child_directory != NULL, software) : program[0];
    prctl(PR_SET_PDEATHSIG, SIGKILL); // only now: changing the user clears it
    if (getppid() != leash) _exit(127); // the leash died before the line above could matter
    if (path) execvp(path, program);
    report_error(report, path ? errno : EPERM);
    _exit(127);
}

// Returns 0 once the program runs, else the error of its exec.
static int start_child(char **program) {
    int report[2], error = 0;
    if (pipe2(report, O_CLOEXEC) != 0) return errno;
    pid_t leash = getpid();
    child = fork();
    if (child < 0) return errno;
    if (child == 0) become_child(leash, report[1], program);
    close(report[1]);
    if (read(report[0], &error, sizeof error) <= 0) error = 0; // closed by the exec
    close(report[0]);
    if (error) waitpid(child, NULL, 0);
    return error;
}

static int take_hold(void) {
    held = syscall(SYS_pidfd_open, child, 0);
    if (held < 0) return errno;
    return start_time(child) == child_start ? kill_at_exit(child) : ESRCH;
}

// Small messages wait for the acknowledgement of those before, unless a program says that they may not. QEMU does not
// say it of all its connections, and only its parent may say it in its place.
static const char *let_messages_not_wait(void) {
    static char refusal[64];
    char path[48], kind[16];
    int process = syscall(SYS_pidfd_open, child, 0), one = 1, error = process < 0 ? errno : 0;
    for (int file = 0; !error && file < MOST_FILES; file++) {
        snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)child, file);
        if (readlink(path, kind, sizeof kind) < 7 || memcmp(kind, "socket:", 7)) continue;
        int copy = syscall(SYS_pidfd_getfd, process, file, 0);
        if (copy >= 0) {
            setsockopt(copy, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one); // fails where it is no TCP connection
            close(copy);
        } else if (errno != EBADF) { // the program may have closed it meanwhile
            error = errno;
        }
    }
    if (process >= 0) close(process);
    if (!error) return "ok";
    snprintf(refusal, sizeof refusal, "refused: %s", strerror(error));
    return refusal;
}

// --- Commands -----------------------------------------------------------------------------------------

static bool parse_time(const char *text, int64_t *time) {
    char *end;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    *time = value;
    return !errno && end != text && !*end && value > 0;
}

static const char *too_late(void) {
    return state == PAUSED ? "refused: paused" : "refused: too late";
}

// A deadline never moves backwards, and one that has passed has passed.
static const char *move_deadline(const char *text, bool arm) {
    int64_t wanted;
    if (!parse_time(text, &wanted)) return "error: expected a time in ns";
    if (state != RUNNING) return too_late();
    if (!armed && !arm) return "refused: disarmed";
    if (!armed || wanted > deadline) deadline = wanted;
    armed = true;
    set_timer();
    enforce(); // `arm` may bring a deadline that is over already
    return state == RUNNING ? "ok" : too_late();
}

// Only for who has the quorum's word: another server may run the VM by now.
static const char *wake(const char *text) {
    int64_t wanted;
    if (state != PAUSED) return move_deadline(text, false);
    if (!parse_time(text, &wanted)) return "error: expected a time in ns";
    if (wanted - now() < 4 * kill_budget) return "refused: too late";
    deadline = wanted;
    state = RUNNING;
    set_timer();
    favour_child(false);
    signal_child(SIGCONT);
    return "ok";
}

// For a machine whose clock stood still: how much is left of the lease nobody there can tell.
static const char *pause_now(void) {
    if (state != RUNNING) return too_late();
    if (!pausable) return "refused: not pausable";
    begin_pause();
    return "ok";
}

static const char *may_be_paused(bool may, int64_t limit) {
    if (may && kill_group) return "refused: cannot verify that a process group is paused";
    pausable = may;
    pause_limit = limit;
    set_timer();
    enforce();
    return "ok";
}

static const char *allow_limited_pause(char *text) {
    int64_t ms, epoch;
    const char *ms_text = strsep(&text, " "), *epoch_text = strsep(&text, " ");
    if (!text || !parse_time(ms_text, &ms) || !parse_time(epoch_text, &epoch) || !set_epoch_file(text, epoch))
        return "error: expected MS EPOCH FILE";
    return may_be_paused(true, (ms < INT32_MAX ? ms : INT32_MAX) * 1000000); // capped to prevent an overflow
}

static const char *add_domain(const char *text) {
    int64_t id;
    if (!parse_time(text, &id) || id > LAST_DOMAIN) return "error: expected a domain ID";
    if (state != RUNNING) return too_late();
    return guard_domain(id) ? "ok" : "refused: cannot open /dev/xen/privcmd";
}

static const char *disarm(void) {
    if (state != RUNNING) return too_late();
    armed = false;
    set_timer();
    return "ok";
}

static const char *end_it(int how) {
    if (state == RUNNING || state == PAUSED) state = how;
    kill_child();
    return "ok";
}

static const char *obey(char *line) {
    char *argument = strchr(line, ' ');
    if (argument) *argument++ = 0;
    else argument = "";
    if (!strcmp(line, "status")) return "";
    if (!strcmp(line, "extend")) return move_deadline(argument, false);
    if (!strcmp(line, "wake")) return wake(argument);
    if (!strcmp(line, "pause")) return pause_now();
    if (!strcmp(line, "pausable")) return may_be_paused(true, 0);
    if (!strcmp(line, "pausable-for")) return allow_limited_pause(argument);
    if (!strcmp(line, "killable")) return may_be_paused(false, 0);
    if (!strcmp(line, "hurry")) return let_messages_not_wait();
    if (!strcmp(line, "arm")) return move_deadline(argument, true);
    if (!strcmp(line, "domain")) return add_domain(argument);
    if (!strcmp(line, "disarm")) return disarm();
    if (!strcmp(line, "kill")) return end_it(KILLING);
    if (!strcmp(line, "expire")) return end_it(EXPIRED);
    return "error: unknown command";
}

static void drop(struct client *c) {
    close(c->fd);
    c->fd = -1;
}

static void answer(struct client *c, char *line) {
    enforce();
    const char *word = obey(line);
    static const char *const states[] = {"running", "paused", "killing", "expiring"};
    char text[2 * LINE];
    int length = *word ? snprintf(text, sizeof text, "%s\n", word)
                       : snprintf(text, sizeof text, "%d %s %lld %lld\n", (int)child, states[state],
                                  armed ? (long long)deadline : -1LL, (long long)now());
    if (send(c->fd, text, length, MSG_DONTWAIT | MSG_NOSIGNAL) != length) drop(c);
}

static void listen_to(struct client *c) {
    ssize_t n = recv(c->fd, c->line + c->length, sizeof c->line - c->length, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (n <= 0) return drop(c);
    c->length += n;
    char *end;
    while (c->fd >= 0 && (end = memchr(c->line, '\n', c->length))) {
        *end = 0;
        answer(c, c->line);
        c->length -= end + 1 - c->line;
        memmove(c->line, end + 1, c->length);
    }
    if (c->length == sizeof c->line) drop(c); // no command is that long
}

static void admit(int door) {
    int fd = accept4(door, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) return;
    for (int i = 0; i < CLIENTS; i++) {
        if (clients[i].fd >= 0) continue;
        clients[i] = (struct client){.fd = fd};
        return;
    }
    close(fd);
}

// Being connected to is all that it is for.
static bool greets = true;

static void greet(void) {
    int fd = accept4(lifeline, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd >= 0) close(fd);
    // Out of descriptors or memory: the kernel goes on to answer for us, and we do not spin.
    else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) greets = false;
}

static void guard(int door, int signals) {
    for (;;) {
        enforce();
        if (collect()) return;
        struct pollfd p[5 + CLIENTS] = {{door, POLLIN, 0}, {signals, POLLIN, 0}, {state == RUNNING || state == PAUSED ? timer : -1, POLLIN, 0},
                                        {greets ? lifeline : -1, POLLIN, 0}};
        for (int i = 0; i < CLIENTS; i++) p[4 + i] = (struct pollfd){clients[i].fd, POLLIN, 0};
        p[4 + CLIENTS] = (struct pollfd){held, POLLIN, 0};
        // Only a parent is notified when a process stops or resumes, and nobody when a single thread does.
        if (poll(p, 5 + CLIENTS, state == PAUSED && (held >= 0 || !still) ? PAUSE_POLL_MS : -1) < 0) continue;
        enforce();
        struct signalfd_siginfo signal;
        while (read(signals, &signal, sizeof signal) == sizeof signal)
            if (signal.ssi_signo == SIGTERM) end_it(KILLING);
        for (int i = 0; i < CLIENTS; i++)
            if (p[4 + i].revents) listen_to(&clients[i]);
        if (p[0].revents) admit(door);
        if (p[3].revents) greet();
    }
}

// --- Start --------------------------------------------------------------------------------------------

static struct sockaddr_un address(const char *path) {
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof a.sun_path) fail("socket path is longer than %zu bytes: %s", sizeof a.sun_path - 1, path);
    strcpy(a.sun_path, path);
    return a;
}

static int connect_to(const char *path) {
    struct sockaddr_un a = address(path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&a, sizeof a) == 0) return fd;
    close(fd);
    return -1;
}

static int open_door(void) {
    struct sockaddr_un a = address(socket_path);
    if (connect_to(socket_path) >= 0) fail("another watchdog is already listening at %s", socket_path);
    struct stat old;
    if (errno == ECONNREFUSED && lstat(socket_path, &old) == 0 && S_ISSOCK(old.st_mode))
        unlink(socket_path); // what a killed leash left
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    mode_t before = umask(0177);
    if (fd < 0 || bind(fd, (struct sockaddr *)&a, sizeof a) != 0 || listen(fd, CLIENTS) != 0)
        fail("cannot listen at %s: %s", socket_path, strerror(errno));
    umask(before);
    return fd;
}

// Best effort, each of these: to be able to act when the machine is busy, short of memory or swapping.
static void raise_own_weight(void) {
    mlockall(MCL_CURRENT | MCL_FUTURE);
    prctl(PR_SET_TIMERSLACK, 1UL, 0, 0, 0);
    struct sched_param lowest = {.sched_priority = 1};
    if (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &lowest) != 0) setpriority(PRIO_PROCESS, 0, -10);
    write_file("/proc/self/oom_score_adj", "-1000");
}

// Everything that the starter had open is not ours to hold: a pipe or a lock would outlive it.
static void settle_descriptors(int door, int report) {
    int null = open("/dev/null", O_RDWR);
    int log = open(log_path, O_WRONLY | O_CREAT | O_APPEND, 0640);
    if (null < 0 || log < 0) fail("cannot open %s: %s", log_path, strerror(errno));
    dup2(null, 0);
    dup2(log, 1);
    dup2(log, 2);
    int low = door < report ? door : report, high = door + report - low;
    close_range(3, low - 1, 0); // an empty range is an error that does not matter
    close_range(low + 1, high - 1, 0);
    close_range(high + 1, ~0U, 0);
}

// A port that all leashes of a server share: a connection is refused only when none is left, nor any of
// their children, which inherit it. Evidence for the other servers, not part of the promise: without it the
// program runs all the same.
static int open_lifeline(void) {
    char host[64];
    const char *colon = strrchr(lifeline_address, ':');
    struct sockaddr_in v4 = {.sin_family = AF_INET};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6};
    struct sockaddr *to = NULL;
    if (colon && colon - lifeline_address < (long)sizeof host) {
        memcpy(host, lifeline_address, colon - lifeline_address);
        host[colon - lifeline_address] = 0;
        v4.sin_port = v6.sin6_port = htons(atoi(colon + 1));
        if (inet_pton(AF_INET, host, &v4.sin_addr) == 1) to = (struct sockaddr *)&v4;
        else if (inet_pton(AF_INET6, host, &v6.sin6_addr) == 1) to = (struct sockaddr *)&v6;
    }
    int one = 1, fd = to ? socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK, 0) : -1;
    if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one) == 0
        && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) == 0
        && bind(fd, to, to == (struct sockaddr *)&v4 ? sizeof v4 : sizeof v6) == 0 && listen(fd, CLIENTS) == 0)
        return fd;
    dprintf(2, "belay-leash: cannot open liveness port %s: %s\n", lifeline_address, to ? strerror(errno) : "expected ADDRESS:PORT");
    if (fd >= 0) close(fd);
    return -1;
}

static int blocked_signals(void) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGTERM);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGHUP, SIG_IGN);
    signal(SIGINT, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

// The daemon. It reports to the starter: zero, or the error of the exec.
static int hold(int door, int report, char **program) {
    setsid();
    settle_descriptors(door, report);
    if (lifeline_address) lifeline = open_lifeline();
    int signals = blocked_signals();
    timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
    for (int i = 0; i < CLIENTS; i++) clients[i].fd = -1;
    int error = signals < 0 || timer < 0 ? errno : child ? take_hold() : start_child(program);
    if (error) {
        unlink(socket_path);
        report_error(report, error);
        return 1;
    }
    raise_own_weight();
    child_start = start_time(child);
    set_timer();
    write_status();
    report_error(report, 0); // the starter may go
    guard(door, signals);
    write_status();
    unlink(socket_path);
    return 0;
}

static int start(char **program) {
    int report[2], error;
    int door = open_door();
    if (pipe2(report, O_CLOEXEC) != 0) fail("pipe: %s", strerror(errno));
    pid_t leash = fork();
    if (leash < 0) fail("fork: %s", strerror(errno));
    if (leash == 0) _exit(hold(door, report[1], program));
    close(report[1]);
    if (read(report[0], &error, sizeof error) != sizeof error) fail("the watchdog exited during startup (log: %s)", log_path);
    if (error && child) fail("cannot hold process %d: %s", (int)child, strerror(error));
    if (error) fail("cannot run %s: %s", program[0], strerror(error));
    return 0;
}

static int run_confined(char **program) {
    const char *path = confine(grants_path, program[0], false, software);
    if (!path) return 1;
    execvp(path, program);
    fail("cannot run %s as an unprivileged user: %s", program[0], strerror(errno));
}

static int tell(const char *path, char **words) {
    char line[LINE] = "", reply[2 * LINE];
    for (; *words; words++) {
        if (strlen(line) + strlen(*words) + 2 > sizeof line) fail("the command is longer than %d bytes", LINE);
        strcat(strcat(line, *words), words[1] ? " " : "\n");
    }
    int fd = connect_to(path);
    if (fd < 0) fail("cannot connect to the watchdog at %s: %s", path, strerror(errno));
    struct timeval patience = {.tv_sec = 2};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    send(fd, line, strlen(line), MSG_NOSIGNAL);
    ssize_t n = recv(fd, reply, sizeof reply - 1, 0);
    if (n <= 0) fail("the watchdog at %s did not respond", path);
    reply[n] = 0;
    fputs(reply, stdout);
    return !strncmp(reply, "refused", 7) || !strncmp(reply, "error", 5) ? 2 : 0;
}

static char *value(char ***word) {
    if (!*++*word) fail("%s needs a value", (*word)[-1]);
    return **word;
}

int main(int count, char **word) {
    if (count == 2 && !strcmp(*word, BROKER_NAME)) return run_broker(word[1]);
    for (word++; *word && strcmp(*word, "--"); word++) {
        int64_t ms;
        if (!strcmp(*word, "--socket")) socket_path = value(&word);
        else if (!strcmp(*word, "--status")) status_path = value(&word);
        else if (!strcmp(*word, "--log")) log_path = value(&word);
        else if (!strcmp(*word, "--lifeline")) lifeline_address = value(&word);
        else if (!strcmp(*word, "--confine")) grants_path = value(&word);
        else if (!strcmp(*word, "--directory")) child_directory = value(&word);
        else if (!strcmp(*word, "--software")) {
            if (software_count == MOST_SOFTWARE) fail("%s is given too often", "--software");
            software[software_count++] = (char *)value(&word);
        } else if (!strcmp(*word, "--also-kill-group")) kill_group = true;
        else if (!strcmp(*word, "--hold")) {
            if (sscanf(value(&word), "%d:%llu", &child, &child_start) != 2 || child < 2) fail("%s must be PID:START", "--hold");
        } else if (!strcmp(*word, "--deadline")) {
            if (!parse_time(value(&word), &deadline)) fail("%s must be a time in ns", "--deadline");
        } else if (!strcmp(*word, "--kill-budget")) {
            if (!parse_time(value(&word), &ms)) fail("%s must be a duration in ms", "--kill-budget");
            kill_budget = ms * 1000000;
        } else if (!strcmp(*word, "--tell")) {
            const char *path = value(&word);
            return word[1] ? tell(path, word + 1) : (fputs(usage, stderr), 1);
        } else if (!strcmp(*word, "--now")) return printf("%lld\n", (long long)now()) < 0;
        else return fputs(usage, stderr), 1;
    }
    if (*word && word[1] && grants_path && !socket_path && !status_path && !deadline) return run_confined(word + 1);
    if ((child ? *word || kill_group : !*word || !word[1]) || !socket_path || !status_path || !deadline) return fputs(usage, stderr), 1;
    if (strlen(status_path) > 400) fail("the status path is longer than 400 bytes: %s", status_path);
    if (now() >= deadline - kill_budget) fail("the deadline is over: %lld", (long long)deadline);
    return start(word + 1);
}
