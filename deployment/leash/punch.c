// Preloaded into QEMU's programs, so that writing zeros works on ZFS.
//
// Before it punches a hole, ZFS checks the caller's permission on the file, which a confined process lacks although its
// descriptor is writable. QEMU would fail the guest's write. After "not supported", it writes the zeros instead.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

int fallocate64(int fd, int mode, off64_t offset, off64_t length) {
    int result = syscall(SYS_fallocate, fd, mode, offset, length);
    if (result != 0 && errno == EACCES) errno = EOPNOTSUPP;
    return result;
}
