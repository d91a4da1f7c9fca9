// Preloaded into QEMU's programs. Replaces each function through which they can change a disk file, so that the write
// is marked first (safety rule 40). RealChangeMapTest compares this list with the functions that QEMU imports.

#define _GNU_SOURCE
#include "changes.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// The function that this library has replaced.
#define ORIGINAL(name) ({ static __typeof__(name) *_Atomic next; next ?: (next = dlsym(RTLD_NEXT, #name)); })

static uint64_t total_length(const struct iovec *parts, int count) {
    uint64_t length = 0;
    for (int i = 0; i < count; i++) length += parts[i].iov_len;
    return length;
}

int close(int fd) {
    forget_descriptor(fd);
    return ORIGINAL(close)(fd);
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
    return mark_change(fd, offset, length) ?: ORIGINAL(pwrite64)(fd, bytes, length, offset);
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t offset) {
    return mark_change(fd, offset, total_length(parts, count)) ?: ORIGINAL(pwritev64)(fd, parts, count, offset);
}

ssize_t pwritev64v2(int fd, const struct iovec *parts, int count, off64_t offset, int flags) {
    return mark_change(fd, offset < 0 ? lseek64(fd, 0, SEEK_CUR) : offset, total_length(parts, count))
        ?: ORIGINAL(pwritev64v2)(fd, parts, count, offset, flags);
}

ssize_t copy_file_range(int source, off64_t *source_offset, int fd, off64_t *offset, size_t length, unsigned flags) {
    return mark_change(fd, offset ? *offset : lseek64(fd, 0, SEEK_CUR), length)
        ?: ORIGINAL(copy_file_range)(source, source_offset, fd, offset, length, flags);
}

int ftruncate64(int fd, off64_t length) {
    struct stat file;
    if (fstat(fd, &file) != 0 || (file.st_size > length && mark_change(fd, length, file.st_size - length) != 0)) return -1;
    return ORIGINAL(ftruncate64)(fd, length);
}

// Before it punches a hole, ZFS checks the caller's permission on the file, which a confined process lacks although its
// descriptor is writable. QEMU would fail the guest's write. After "not supported", it writes the zeros instead.
int fallocate64(int fd, int mode, off64_t offset, off64_t length) {
    if (mark_change(fd, offset, length) != 0) return -1;
    int result = syscall(SYS_fallocate, fd, mode, offset, length);
    if (result != 0 && errno == EACCES) errno = EOPNOTSUPP;
    return result;
}

// Like libaio's function, this returns the number of submitted requests, or the first one's negated error number.
int io_submit(void *context, long count, struct iocb **requests) {
    long marked = 0;
    for (; marked < count; marked++) {
        const struct iocb *request = requests[marked];
        int command = request->aio_lio_opcode;
        if (command != IOCB_CMD_PWRITE && command != IOCB_CMD_PWRITEV) continue;
        uint64_t length =
            command == IOCB_CMD_PWRITE ? request->aio_nbytes : total_length((void *)request->aio_buf, request->aio_nbytes);
        if (mark_change(request->aio_fildes, request->aio_offset, length) != 0) break;
    }
    return count > 0 && marked == 0 ? -errno : ORIGINAL(io_submit)(context, marked, requests);
}
