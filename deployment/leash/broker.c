// Opens files and sockets for one confined process, if the node has granted them.
//
// That process is untrusted and can change its memory at any time. So the broker copies each argument once, checks the
// copy, and makes the call itself. Only openat() is ever handed back to the kernel, where Landlock decides.

#define _GNU_SOURCE
#include "confine.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <unistd.h>

enum { MOST_THREADS = 128, STACK = 128 * 1024, PAGE = 4096 };

union target {
    char path[PATH_MAX];
    struct sockaddr any;
    struct sockaddr_un local;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

struct request {
    struct seccomp_notif call;
    union target target;
};

static const char *grants_path;
static pid_t client;
static int client_fd, listener;
static atomic_int threads;

// --- Grants -------------------------------------------------------------------------------------------

// Reads the file each time, so that a change takes effect before the node's next QMP command.
static bool has_grant(const char *kind, bool (*covers)(const char *grant, const void *value), const void *value) {
    FILE *file = fopen(grants_path, "re");
    if (!file) return false;
    char *record = NULL;
    size_t size = 0;
    bool found = false;
    while (!found && getdelim(&record, &size, 0, file) > 0) {
        char *rest = record;
        strsep(&rest, " ");
        const char *its_kind = strsep(&rest, " ");
        found = rest && !strcmp(its_kind, kind) && covers(rest, value);
    }
    free(record);
    fclose(file);
    return found;
}

static bool is_same(const char *grant, const void *value) {
    return !strcmp(grant, value);
}

static bool is_granted(const char *kind, const char *value) {
    return has_grant(kind, is_same, value);
}

static bool may_open(const char *path, int flags) {
    bool only_reads = !(flags & (O_ACCMODE | O_CREAT | O_TRUNC));
    return *path == '/' && (is_granted("write", path) || (only_reads && is_granted("read", path)));
}

static bool is_tcp(const union target *to) {
    return to->any.sa_family == AF_INET || to->any.sa_family == AF_INET6;
}

// The port is at the same offset in both families.
static int port_of(const union target *to) {
    return ntohs(to->v4.sin_port);
}

static bool is_granted_socket(const union target *to) {
    return to->any.sa_family == AF_UNIX && is_granted("socket", to->local.sun_path);
}

// The grant is "ADDRESS/PREFIX LOW-HIGH".
static bool is_in_network(const char *grant, const void *value) {
    const union target *to = value;
    bool is_v4 = to->any.sa_family == AF_INET;
    const unsigned char *address = is_v4 ? (const unsigned char *)&to->v4.sin_addr : to->v6.sin6_addr.s6_addr;
    unsigned char network[16];
    char text[INET6_ADDRSTRLEN];
    int bits, low, high;
    if (sscanf(grant, "%45[^/]/%3d %5d-%5d", text, &bits, &low, &high) != 4 || bits < 0 || bits > (is_v4 ? 32 : 128)
        || inet_pton(to->any.sa_family, text, network) != 1) return false;
    for (int bit = 0; bit < bits; bit++)
        if ((address[bit / 8] ^ network[bit / 8]) & 0x80 >> bit % 8) return false;
    return low <= port_of(to) && port_of(to) <= high;
}

static bool may_connect(const union target *to) {
    if (!is_tcp(to)) return is_granted_socket(to);
    char text[64], *end = text;
    if (to->any.sa_family == AF_INET) end += sprintf(end, "%s:", inet_ntoa(to->v4.sin_addr));
    else for (int i = 0; i < 8; i++) end += sprintf(end, "%x:", ntohs(to->v6.sin6_addr.s6_addr16[i]));
    sprintf(end, "%d", port_of(to));
    if (is_granted("connect", text) || has_grant("network", is_in_network, to)) return true;
    fprintf(stderr, BROKER_NAME ": denied a connection to %s\n", text);
    return false;
}

// Only ephemeral ports, so that the process cannot take the place of a node that is restarting.
static bool may_bind(const union target *to) {
    if (!is_tcp(to)) return is_granted_socket(to);
    int port = port_of(to), low, high;
    FILE *range = fopen("/proc/sys/net/ipv4/ip_local_port_range", "re");
    bool is_ephemeral = range && fscanf(range, "%d %d", &low, &high) == 2 && low <= port && port <= high;
    if (range) fclose(range);
    return port == 0 || is_ephemeral;
}

// --- Calls on the client's behalf ---------------------------------------------------------------------
// Pausing the client makes it repeat a call that may already have succeeded, so each of these is idempotent.

static void respond(struct seccomp_notif_resp response) {
    while (ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response) < 0 && errno == EINTR) {}
}

static void reply(const struct request *r, int error, int flags) {
    respond((struct seccomp_notif_resp){.id = r->call.id, .error = -error, .flags = flags});
}

static void open_file(const struct request *r) {
    int flags = r->call.data.args[2];
    int kept = O_ACCMODE | O_CREAT | O_TRUNC | O_APPEND | O_DIRECT | O_SYNC | O_NONBLOCK;
    int fd = open(r->target.path, (flags & kept) | O_NOCTTY, 0600);
    if (fd < 0) return reply(r, errno, 0);
    struct seccomp_notif_addfd add = {.id = r->call.id, .srcfd = fd, .newfd_flags = flags & O_CLOEXEC};
    int added = ioctl(listener, SECCOMP_IOCTL_NOTIF_ADDFD, &add);
    struct seccomp_notif_resp response = {.id = r->call.id, .val = added < 0 ? 0 : added, .error = added < 0 ? -errno : 0};
    close(fd); // before the response, because this copy would keep the client's file locks alive
    respond(response);
}

static int bind_socket(int fd, const union target *to, socklen_t length) {
    union target now = {0};
    socklen_t size = sizeof now.local;
    if (getsockname(fd, &now.any, &size) != 0) return -1;
    if (now.any.sa_family != to->any.sa_family) return errno = EAFNOSUPPORT, -1;
    if (is_tcp(&now) ? port_of(&now) : *now.local.sun_path) return 0;
    if (!is_tcp(to)) unlink(to->local.sun_path);
    return bind(fd, &to->any, length);
}

static void use_socket(const struct request *r) {
    int fd = syscall(SYS_pidfd_getfd, client_fd, (int)r->call.data.args[0], 0);
    if (fd < 0) return reply(r, errno, 0);
    socklen_t length = r->call.data.args[2];
    int result = r->call.data.nr == SYS_bind ? bind_socket(fd, &r->target, length) : connect(fd, &r->target.any, length);
    int error = result == 0 || errno == EISCONN ? 0 : errno;
    close(fd);
    reply(r, error, 0);
}

static void *perform(void *request) {
    struct request *r = request;
    if (r->call.data.nr == SYS_openat) open_file(r);
    else use_socket(r);
    free(r);
    threads--;
    return NULL;
}

// A dead peer or a hung disk must not delay the client's other threads.
static void perform_in_thread(const struct request *r) {
    pthread_attr_t options;
    pthread_t thread;
    pthread_attr_init(&options);
    pthread_attr_setdetachstate(&options, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&options, STACK);
    struct request *copy = ++threads <= MOST_THREADS ? malloc(sizeof *r) : NULL;
    if (!copy || pthread_create(&thread, &options, perform, memcpy(copy, r, sizeof *r)) != 0) {
        free(copy);
        threads--;
        reply(r, ENOMEM, 0);
    }
    pthread_attr_destroy(&options);
}

// --- Requests -----------------------------------------------------------------------------------------

// In two parts, because a string may end just before an unmapped page. The rest of the target stays zero.
static bool copy_target(struct request *r, size_t length) {
    char *from = (char *)r->call.data.args[1];
    size_t first = PAGE - (size_t)from % PAGE;
    if (first > length) first = length;
    struct iovec here = {&r->target, length}, there[] = {{from, first}, {from + first, length - first}};
    return process_vm_readv(client, &here, 1, there, 2, 0) > 0
        && ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &r->call.id) == 0;
}

static void serve(struct request *r) {
    if (r->call.data.nr == SYS_openat) {
        if (copy_target(r, PATH_MAX - 1) && may_open(r->target.path, r->call.data.args[2])) perform_in_thread(r);
        else reply(r, 0, SECCOMP_USER_NOTIF_FLAG_CONTINUE);
        return;
    }
    socklen_t length = r->call.data.args[2];
    if (length > sizeof r->target.local || !copy_target(r, length)) reply(r, EINVAL, 0);
    else if (r->call.data.nr == SYS_bind && may_bind(&r->target)) use_socket(r);
    else if (r->call.data.nr == SYS_connect && may_connect(&r->target)) perform_in_thread(r);
    else reply(r, EACCES, 0);
}

static bool attach(void) {
    int number;
    client = getppid();
    client_fd = syscall(SYS_pidfd_open, client, 0);
    if (read(0, &number, sizeof number) != sizeof number) return false;
    listener = syscall(SYS_pidfd_getfd, client_fd, number, 0);
    int error = listener < 0 ? errno : 0;
    return write(0, &error, sizeof error) == sizeof error && !error;
}

int run_broker(const char *grants) {
    grants_path = grants;
    prctl(PR_SET_NAME, BROKER_NAME);
    umask(077);
    if (!attach()) return 1;
    for (;;) {
        struct pollfd events[] = {{client_fd, POLLIN, 0}, {listener, POLLIN, 0}};
        if (poll(events, 2, -1) < 0) continue;
        if (events[0].revents || events[1].revents & POLLHUP) _exit(0);
        struct request r = {0};
        if (events[1].revents & POLLIN && ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &r.call) == 0) serve(&r);
    }
}
