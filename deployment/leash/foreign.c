#define _GNU_SOURCE
#include "foreign.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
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
