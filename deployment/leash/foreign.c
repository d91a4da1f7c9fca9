#define _GNU_SOURCE
#include "foreign.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

// When one end of a pipe closes, the kernel sends a signal of our choice to the owner of the other end.
int kill_at_exit(pid_t process) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) return errno;
    for (int i = 0; i < 2; i++)
        if (fcntl(ends[i], F_SETOWN, process) || fcntl(ends[i], F_SETSIG, SIGKILL) || fcntl(ends[i], F_SETFL, O_ASYNC))
            return errno;
    return 0;
}

static bool thread_stopped(int threads, const char *id) {
    char path[300], text[128] = "";
    snprintf(path, sizeof path, "%s/stat", id);
    int file = openat(threads, path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return errno == ENOENT;
    char *name_end = read(file, text, sizeof text - 1) > 0 ? strrchr(text, ')') : NULL;
    close(file);
    return name_end && name_end[2] == 'T';
}

bool all_threads_stopped(pid_t process) {
    static _Alignas(struct dirent64) char entries[4096];
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/task", (int)process);
    int threads = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (threads < 0) return false;
    bool all = true;
    ssize_t length;
    while (all && (length = getdents64(threads, entries, sizeof entries)) > 0)
        for (ssize_t at = 0; all && at < length;) {
            struct dirent64 *entry = (struct dirent64 *)(entries + at);
            all = entry->d_name[0] == '.' || thread_stopped(threads, entry->d_name);
            at += entry->d_reclen;
        }
    close(threads);
    return all && length == 0;
}

// From Xen's stable hypercall interface, which needs neither libvirt nor Xen's libraries.
enum { SCHED_OP = 29, REMOTE_SHUTDOWN = 4, SHUTDOWN_CRASH = 3 };
static struct { uint16_t domain; uint32_t reason; } request = {0, SHUTDOWN_CRASH};
static int xen = -1;

bool guard_domain(int id) {
    if (xen < 0) xen = open("/dev/xen/privcmd", O_RDWR | O_CLOEXEC);
    request.domain = id;
    return xen >= 0;
}

void stop_domain(void) {
    struct { uint64_t number, argument[5]; } call = {SCHED_OP, {REMOTE_SHUTDOWN, (uintptr_t)&request}};
    if (xen >= 0) ioctl(xen, _IOC(_IOC_NONE, 'P', 0, sizeof call), &call);
}
