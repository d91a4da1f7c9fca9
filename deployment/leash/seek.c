// Preloaded into QEMU's programs to bound the cost of searching for holes.
//
// The NBD server looks for the next hole before every read, and a copy takes a round trip for each hole that it is told
// of. Reporting a hole as data is always safe, because it reads as zeros. So is ending a search early: QEMU takes the
// result of SEEK_HOLE only as "data at least up to here", and asks SEEK_DATA before it treats anything as a hole.

#define _GNU_SOURCE
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

enum {
    EXTENTS = 32,
    // QEMU copies blocks of this size, so smaller holes would save no space.
    MIN_HOLE = 64 << 10,
    // QEMU asserts that holes are aligned.
    ALIGNMENT = 4096,
    ZFS_MAGIC = 0x2fc12fc1,
    // Three of ZFS's transaction groups, by default.
    ZFS_PENDING_SECONDS = 15,
    // QEMU remembers the last range of data, so a longer one would hide holes after the file is idle again.
    ZFS_ASSUMED_DATA = 64 << 20,
    CACHED_DESCRIPTORS = 1024,
};

static off64_t kernel_seek(int fd, off64_t offset, int whence) {
    return syscall(SYS_lseek, fd, offset, whence);
}

// The answer is cached, because it takes a round trip on NFS. A stale one for a reused descriptor only costs time.
static bool is_on_zfs(int fd) {
    static _Atomic long types[CACHED_DESCRIPTORS];
    struct statfs info;
    if (fd < 0 || fd >= CACHED_DESCRIPTORS) return false;
    if (!types[fd] && fstatfs(fd, &info) == 0) types[fd] = info.f_type;
    return types[fd] == ZFS_MAGIC;
}

// ZFS syncs its pool before it searches a file with pending writes, and the guest's I/O would wait for that.
// Returns how many bytes to report as data without a search, or 0.
static off64_t assumed_data(int fd, off64_t offset) {
    struct stat file;
    if (!is_on_zfs(fd) || fstat(fd, &file) != 0 || time(NULL) - file.st_mtime > ZFS_PENDING_SECONDS) return 0;
    off64_t rest = file.st_size > offset ? file.st_size - offset : 0;
    return rest < ZFS_ASSUMED_DATA ? rest : ZFS_ASSUMED_DATA;
}

// Returns where the next few extents end. The kernel would walk all of them up to a hole: thousands in a fragmented file.
static off64_t end_of_nearby_extents(int fd, off64_t offset) {
    union {
        struct fiemap map;
        char bytes[sizeof(struct fiemap) + EXTENTS * sizeof(struct fiemap_extent)];
    } query = {.map = {.fm_start = offset, .fm_length = FIEMAP_MAX_OFFSET - offset, .fm_extent_count = EXTENTS}};
    if (ioctl(fd, FS_IOC_FIEMAP, &query) != 0) return offset;
    __u64 end = offset;
    for (__u32 i = 0; i < query.map.fm_mapped_extents; i++) {
        const struct fiemap_extent *extent = &query.map.fm_extents[i];
        if (extent->fe_logical >= end + MIN_HOLE || extent->fe_flags & FIEMAP_EXTENT_LAST) break;
        if (!(extent->fe_flags & FIEMAP_EXTENT_UNWRITTEN)) end = extent->fe_logical + extent->fe_length;
    }
    return end / ALIGNMENT * ALIGNMENT;
}

static off64_t next_data(int fd, off64_t offset) {
    if (assumed_data(fd, offset)) return kernel_seek(fd, offset, SEEK_SET);
    off64_t data = kernel_seek(fd, offset, SEEK_DATA);
    return data > offset && data - offset < MIN_HOLE ? kernel_seek(fd, offset, SEEK_SET) : data;
}

static off64_t next_hole(int fd, off64_t offset) {
    off64_t assumed = assumed_data(fd, offset);
    off64_t end = assumed ? offset + assumed : end_of_nearby_extents(fd, offset);
    if (end > offset) return kernel_seek(fd, end, SEEK_SET);
    off64_t hole = kernel_seek(fd, offset, SEEK_HOLE);
    if (hole != offset) return hole;
    off64_t data = kernel_seek(fd, offset, SEEK_DATA);
    return kernel_seek(fd, data > offset && data - offset < MIN_HOLE ? data : offset, SEEK_HOLE);
}

off64_t lseek64(int fd, off64_t offset, int whence) {
    if (offset >= 0 && whence == SEEK_DATA) return next_data(fd, offset);
    if (offset >= 0 && whence == SEEK_HOLE) return next_hole(fd, offset);
    return kernel_seek(fd, offset, whence);
}
