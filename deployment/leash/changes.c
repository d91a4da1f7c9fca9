// Records each write to a disk copy in its change map, before the write happens (safety rule 40).
// docs/developer/change-maps.md has the format, and explains why most marks need no sync.
//
// BELAY_CHANGE_MAPS lists the maps, one path per line. They are not memory-mapped, because a disk error would then
// kill the process instead of failing one write. BELAY_ADDED_CHANGE_MAPS names a file to which the node appends the
// map of each disk that it adds later, before the process opens that disk.

#define _GNU_SOURCE
#include "changes.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

// ChangeMapFormat repeats these numbers.
enum {
    INCOMPLETE_OFFSET = 512,
    MARKS_OFFSET = 20480,
    MAX_CHUNKS = 1 << 18,
    WARM_GENERATIONS = 4,
    HEADER_INDEX = MAX_CHUNKS,
};

enum { MARKS_PER_WRITE = 128, HEADER_ATTEMPTS = 3, CACHED_DESCRIPTORS = 1024 };

struct checked {
    uint32_t value, check;
};

struct header {
    struct checked generation, chunk_bits, region_bits;
    uint64_t device, inode;
};

struct map {
    struct map *next;
    int fd;
    uint64_t device, inode;
    pthread_mutex_t lock;
    // A mark may be missing, and the file does not say so yet.
    bool has_failed;
    bool is_header_damaged;
    uint32_t synced_generation;
    // The latest generations that this process has written. Untouched pages take no memory.
    uint32_t chunks[MAX_CHUNKS], regions[MAX_CHUNKS];
};

static struct map *_Atomic maps;
static pthread_mutex_t opening_lock = PTHREAD_MUTEX_INITIALIZER;
static int added_list = -1;

static struct checked with_check(uint32_t value, uint32_t index) {
    return (struct checked){value, ~(value * 0x9e3779b1u + index)};
}

static bool is_valid(struct checked field) {
    return field.check == with_check(field.value, HEADER_INDEX).check;
}

// Bypasses pwrite64, which this library replaces.
static bool store(int fd, const void *bytes, size_t length, uint64_t offset) {
    ssize_t written = TEMP_FAILURE_RETRY(syscall(SYS_pwrite64, fd, bytes, length, offset));
    if (written >= 0 && (size_t)written < length) errno = ENOSPC;
    return (size_t)written == length;
}

// --- Opening the maps ---------------------------------------------------------------------------------

// A missing or truncated map is not an error, because the node trusts neither.
static bool open_map(const char *path) {
    int fd = TEMP_FAILURE_RETRY(open(path, O_RDWR | O_CLOEXEC));
    if (fd < 0) return errno == ENOENT;
    struct header header = {0};
    struct map *map = pread(fd, &header, sizeof header, 0) < 0 ? NULL : calloc(1, sizeof *map);
    if (!map) {
        close(fd);
        return false;
    }
    map->fd = fd;
    map->device = header.device;
    map->inode = header.inode;
    pthread_mutex_init(&map->lock, NULL);
    map->next = maps;
    maps = map;
    return true;
}

// Runs at the first write, because the node prepares the maps while the process starts.
static bool open_maps(void) {
    static _Atomic bool are_open;
    static const char *remaining;
    if (are_open) return true;
    pthread_mutex_lock(&opening_lock);
    if (!remaining) remaining = getenv("BELAY_CHANGE_MAPS") ?: "";
    while (*remaining) {
        char path[PATH_MAX];
        int length = strcspn(remaining, "\n");
        snprintf(path, sizeof path, "%.*s", length, remaining);
        if (!open_map(path)) break;
        remaining += length + (remaining[length] == '\n');
    }
    const char *list = getenv("BELAY_ADDED_CHANGE_MAPS");
    if (list && added_list < 0) added_list = TEMP_FAILURE_RETRY(open(list, O_RDONLY | O_CLOEXEC));
    are_open = !*remaining && (!list || added_list >= 0);
    pthread_mutex_unlock(&opening_lock);
    return are_open;
}

// A newer map hides an older one whose disk had the same inode.
static bool open_added_maps(void) {
    static off_t offset;
    if (added_list < 0) return true;
    pthread_mutex_lock(&opening_lock);
    bool succeeded;
    for (;;) {
        char path[PATH_MAX];
        ssize_t length = TEMP_FAILURE_RETRY(pread(added_list, path, sizeof path, offset));
        char *end = length > 0 ? memchr(path, '\n', length) : NULL;
        succeeded = length >= 0;
        if (!end) break;
        *end = 0;
        if (!(succeeded = open_map(path))) break;
        offset += end - path + 1;
    }
    pthread_mutex_unlock(&opening_lock);
    return succeeded;
}

// --- Marking ------------------------------------------------------------------------------------------

// Retries, because the node may be in the middle of raising the generation.
static bool read_header(const struct map *map, struct header *header) {
    for (int attempt = 0; attempt < HEADER_ATTEMPTS; attempt++)
        if (pread(map->fd, header, sizeof *header, 0) == sizeof *header && is_valid(header->generation) &&
            is_valid(header->chunk_bits) && is_valid(header->region_bits))
            return true;
    return false;
}

static bool write_marks(struct map *map, const struct header *header, uint64_t offset, uint64_t length) {
    uint32_t generation = header->generation.value;
    uint64_t chunk = offset >> header->chunk_bits.value, last = (offset + length - 1) >> header->chunk_bits.value;
    if (last >= MAX_CHUNKS) return false;
    while (chunk <= last && map->chunks[chunk] == generation) chunk++;
    bool needs_sync = generation != map->synced_generation;
    // Recovery goes by the highest mark, so no mark may reach the disk before those of earlier generations.
    if (needs_sync && fdatasync(map->fd) != 0) return false;
    while (chunk <= last) {
        struct checked marks[MARKS_PER_WRITE];
        uint64_t first = chunk;
        for (; chunk <= last && chunk - first < MARKS_PER_WRITE; chunk++) {
            uint32_t *region = &map->regions[chunk >> header->region_bits.value];
            needs_sync |= !*region || generation - *region > WARM_GENERATIONS;
            *region = map->chunks[chunk] = generation;
            marks[chunk - first] = with_check(generation, chunk);
        }
        if (!store(map->fd, marks, (chunk - first) * sizeof *marks, MARKS_OFFSET + first * sizeof *marks)) return false;
    }
    map->synced_generation = generation;
    return !needs_sync || fdatasync(map->fd) == 0;
}

// A write that cannot be marked may proceed once the map durably says that it is incomplete.
static bool mark(struct map *map, uint64_t offset, uint64_t length) {
    struct header header;
    bool was_header_damaged = map->is_header_damaged;
    map->is_header_damaged = !read_header(map, &header);
    map->has_failed |= map->is_header_damaged ? !was_header_damaged : !write_marks(map, &header, offset, length);
    if (map->has_failed && store(map->fd, "!", 1, INCOMPLETE_OFFSET) && fdatasync(map->fd) == 0) map->has_failed = false;
    return !map->has_failed;
}

// --- Descriptors --------------------------------------------------------------------------------------

// Only disks are remembered. Other files may be closed in ways that this library does not see, such as fclose.
static struct map *_Atomic maps_by_descriptor[CACHED_DESCRIPTORS];

void forget_descriptor(int fd) {
    if (fd >= 0 && fd < CACHED_DESCRIPTORS) maps_by_descriptor[fd] = NULL;
}

// Returns false on error. The result is null for a file without a map.
static bool find_map(int fd, struct map **result) {
    bool is_cacheable = fd >= 0 && fd < CACHED_DESCRIPTORS;
    if (is_cacheable && (*result = maps_by_descriptor[fd])) return true;
    if (!open_added_maps()) return false;
    // Unlike fstat, this asks for no timestamps, which can take a round trip or a journal write.
    struct statx file;
    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &file) != 0) return false;
    struct map *map = maps;
    while (map && (map->inode != file.stx_ino || map->device != makedev(file.stx_dev_major, file.stx_dev_minor))) map = map->next;
    if (is_cacheable) maps_by_descriptor[fd] = map;
    *result = map;
    return true;
}

int mark_change(int fd, uint64_t offset, uint64_t length) {
    struct map *map = NULL;
    if (!open_maps() || ((maps || added_list >= 0) && length && !find_map(fd, &map))) return -1;
    if (!map) return 0;
    // A second writer must not pass a mark that is not durable yet.
    pthread_mutex_lock(&map->lock);
    bool may_write = mark(map, offset, length);
    pthread_mutex_unlock(&map->lock);
    return may_write ? 0 : -1;
}
