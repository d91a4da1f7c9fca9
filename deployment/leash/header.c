// Preloaded into a qemu-img that writes the backup image named by BELAY_NEW_IMAGE (safety rule 50).
//
// qemu-img reads the new image's header back from the backup storage, and opens any backing file or data file that it
// names. No option prevents that, so this library hides both from it.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

// Offsets in a qcow2 header
enum { BACKING_NAME_START = 8, BACKING_NAME_END = 20, DATA_FILE_BYTE = 79, DATA_FILE_BIT = 4 };

// A disk that is being saved may begin with a qcow2 header too, which must stay as it is.
static bool is_other_file(int fd) {
    const char *path = getenv("BELAY_NEW_IMAGE");
    struct stat file, image;
    return !path || (fstat(fd, &file) == 0 && stat(path, &image) == 0 && (file.st_dev != image.st_dev || file.st_ino != image.st_ino));
}

// The storage can split the header over several short reads.
ssize_t pread64(int fd, void *buffer, size_t length, off64_t offset) {
    static __typeof__(pread64) *_Atomic next;
    ssize_t count = (next ?: (next = dlsym(RTLD_NEXT, "pread64")))(fd, buffer, length, offset);
    if (count <= 0 || offset > DATA_FILE_BYTE || is_other_file(fd)) return count;
    uint8_t *bytes = buffer;
    for (off64_t at = offset; at < offset + count && at <= DATA_FILE_BYTE; at++) {
        if (at >= BACKING_NAME_START && at < BACKING_NAME_END) bytes[at - offset] = 0;
        if (at == DATA_FILE_BYTE) bytes[at - offset] &= ~DATA_FILE_BIT;
    }
    return count;
}
