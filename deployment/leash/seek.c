// Preloaded into QEMU's programs to bound the cost of lseek(SEEK_HOLE).
//
// The NBD server looks for the next hole before every read, and the kernel walks all extents up to it: thousands in a
// fragmented file. QEMU takes the result only as "data at least up to here", and asks SEEK_DATA before it treats anything
// as a hole. So an earlier offset is always safe.

#define _GNU_SOURCE
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { EXTENTS = 16 };

// Returns where the next extents end, or 0 if a hole may be closer than that.
static off64_t end_of_adjacent_extents(int fd, off64_t offset) {
    union {
        struct fiemap map;
        char bytes[sizeof(struct fiemap) + EXTENTS * sizeof(struct fiemap_extent)];
    } query = {.map = {.fm_start = offset, .fm_length = FIEMAP_MAX_OFFSET - offset, .fm_extent_count = EXTENTS}};
    if (ioctl(fd, FS_IOC_FIEMAP, &query) != 0 || query.map.fm_mapped_extents < EXTENTS) return 0;
    __u64 end = offset;
    for (int i = 0; i < EXTENTS; i++) {
        const struct fiemap_extent *extent = &query.map.fm_extents[i];
        if (extent->fe_logical > end || extent->fe_flags & (FIEMAP_EXTENT_UNWRITTEN | FIEMAP_EXTENT_LAST)) return 0;
        end = extent->fe_logical + extent->fe_length;
    }
    // QEMU asserts that holes are aligned.
    return end & ~4095ULL;
}

off64_t lseek64(int fd, off64_t offset, int whence) {
    off64_t end = whence == SEEK_HOLE && offset >= 0 ? end_of_adjacent_extents(fd, offset) : 0;
    return end > 0 && end > offset ? syscall(SYS_lseek, fd, end, SEEK_SET) : syscall(SYS_lseek, fd, offset, whence);
}
