// Replaces libblkio below QEMU's block driver "virtio-blk-vhost-user", which reaches the storage daemon through a
// virtqueue in shared memory. Unlike libblkio, this library can give up: once the socket is shut down, by QMP's "yank"
// or by the daemon's exit, every request fails.
//
// The daemon sees only this library's buffers, never guest memory, and no buffer is reused after a shutdown. A request
// that a hung disk completes later therefore carries its original data, or lands where nobody looks.
//
// QEMU holds a lock around all blkioq_* calls.
#define _GNU_SOURCE
#include <errno.h>
#include <linux/virtio_blk.h>
#include <linux/virtio_ring.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 // Linux 6.1
#endif

// The interface has more parameters than a ring needs.
#pragma GCC diagnostic ignored "-Wunused-parameter"

enum {
    SECTOR = 512,
    SLOTS = 256,
    SLOT_BYTES = 64 << 10,
    MAX_SLOTS_PER_REQUEST = 32,
    MAX_DATA_BYTES = MAX_SLOTS_PER_REQUEST * SLOT_BYTES,
    MAX_RANGE_BYTES = 16 << 20, // the daemon's limit for zeros and discards
    HANDSHAKE_SECONDS = 2,      // QEMU's main loop waits meanwhile
    HUGE_PAGE_BYTES = 2 << 20,
};

// --- The interfaces of libblkio and QEMU

enum { BLKIO_REQ_FUA = 1, BLKIO_REQ_NO_UNMAP = 2 };

struct blkio_completion {
    void *user_data;
    const char *error_message;
    int result;
    uint8_t reserved[12];
};

struct yank_instance {
    int type; // 0 is a block node
    const char *node_name;
};

// Weak, because the library is also preloaded into the shell that starts QEMU.
__attribute__((weak)) bool yank_register_instance(struct yank_instance *, void *error);
__attribute__((weak)) void yank_unregister_instance(struct yank_instance *);
__attribute__((weak)) void yank_register_function(struct yank_instance *, void (*)(void *), void *);
__attribute__((weak)) void yank_unregister_function(struct yank_instance *, void (*)(void *), void *);

// --- State

// A request takes one slot for each buffer. Its first slot also provides the command and the descriptor.
struct command {
    _Alignas(64) struct virtio_blk_outhdr header;
    struct virtio_blk_discard_write_zeroes range;
    uint8_t status;
    _Alignas(16) struct vring_desc parts[MAX_SLOTS_PER_REQUEST + 2];
};

struct shared {
    char buffers[SLOTS][SLOT_BYTES];
    struct vring_desc descriptors[SLOTS];
    _Alignas(64) struct {
        _Atomic uint16_t flags, index;
        uint16_t ring[SLOTS + 1];
    } available;
    _Alignas(64) struct {
        uint16_t flags;
        _Atomic uint16_t index;
        struct vring_used_elem ring[SLOTS + 1];
    } used;
    struct command commands[SLOTS];
};

struct request {
    uint32_t type, flags;
    uint64_t offset, length;
    const struct iovec *parts;
    void *user_data;
    int slots[MAX_SLOTS_PER_REQUEST];
    STAILQ_ENTRY(request) link;
};

// QEMU's handles for the device and for its only queue both point here.
struct ring {
    struct sockaddr_un address;
    struct yank_instance yank;
    int socket, kick_event, completion_event;
    int free_count, free_slots[SLOTS];
    uint64_t capacity;
    uint16_t sent, seen;
    _Atomic bool is_shut_down;
    bool has_watcher;
    pthread_t watcher;
    struct shared *shared;
    struct request *running[SLOTS];
    STAILQ_HEAD(, request) waiting;
};

// --- Requests

static bool has_data(const struct request *request) {
    return request->type == VIRTIO_BLK_T_IN || request->type == VIRTIO_BLK_T_OUT;
}

static int slot_count(const struct request *request) {
    return has_data(request) ? MAX(1, howmany(request->length, SLOT_BYTES)) : 1;
}

static void copy_data(struct ring *ring, const struct request *request) {
    size_t done = 0;
    for (const struct iovec *part = request->parts; done < request->length; part++) {
        for (size_t at = 0, step; at < part->iov_len; at += step, done += step) {
            char *theirs = (char *)part->iov_base + at;
            char *ours = ring->shared->buffers[request->slots[done / SLOT_BYTES]] + done % SLOT_BYTES;
            step = MIN(part->iov_len - at, SLOT_BYTES - done % SLOT_BYTES);
            if (request->type == VIRTIO_BLK_T_IN) memcpy(theirs, ours, step);
            else memcpy(ours, theirs, step);
        }
    }
}

// Addresses are offsets in the shared memory.
static struct vring_desc describe(struct ring *ring, void *start, uint32_t length, int flags, int index) {
    return (struct vring_desc){(char *)start - (char *)ring->shared, length, flags, index + 1};
}

// Fills in the descriptors between the header and the status, and returns the index of the status.
static int describe_payload(struct ring *ring, const struct request *request, struct command *command) {
    int index = 1;
    if (has_data(request)) {
        int flags = VRING_DESC_F_NEXT | (request->type == VIRTIO_BLK_T_IN ? VRING_DESC_F_WRITE : 0);
        for (size_t at = 0; at < request->length; at += SLOT_BYTES, index++) {
            char *buffer = ring->shared->buffers[request->slots[index - 1]];
            command->parts[index] = describe(ring, buffer, MIN(SLOT_BYTES, request->length - at), flags, index);
        }
    } else if (request->type != VIRTIO_BLK_T_FLUSH) {
        bool may_unmap = request->type == VIRTIO_BLK_T_WRITE_ZEROES && !(request->flags & BLKIO_REQ_NO_UNMAP);
        command->range.sector = request->offset / SECTOR;
        command->range.num_sectors = MIN(request->length, MAX_RANGE_BYTES) / SECTOR;
        command->range.flags = may_unmap ? VIRTIO_BLK_WRITE_ZEROES_FLAG_UNMAP : 0;
        command->parts[index] = describe(ring, &command->range, sizeof command->range, VRING_DESC_F_NEXT, index);
        index++;
    }
    return index;
}

static void publish(struct ring *ring, struct request *request) {
    for (int i = 0; i < slot_count(request); i++) request->slots[i] = ring->free_slots[--ring->free_count];
    if (request->type == VIRTIO_BLK_T_OUT) copy_data(ring, request);
    int head = request->slots[0];
    struct command *command = &ring->shared->commands[head];
    command->header = (struct virtio_blk_outhdr){
        .type = request->type,
        .sector = has_data(request) ? request->offset / SECTOR : 0,
    };
    command->status = VIRTIO_BLK_S_IOERR;
    command->parts[0] = describe(ring, &command->header, sizeof command->header, VRING_DESC_F_NEXT, 0);
    int last = describe_payload(ring, request, command);
    command->parts[last] = describe(ring, &command->status, 1, VRING_DESC_F_WRITE, last);
    ring->shared->descriptors[head] =
        describe(ring, command->parts, (last + 1) * sizeof *command->parts, VRING_DESC_F_INDIRECT, 0);
    ring->shared->available.ring[ring->sent++ % SLOTS] = head;
    ring->running[head] = request;
}

static void send_waiting(struct ring *ring) {
    uint16_t sent_before = ring->sent;
    struct request *request;
    while (!ring->is_shut_down && (request = STAILQ_FIRST(&ring->waiting)) && slot_count(request) <= ring->free_count) {
        STAILQ_REMOVE_HEAD(&ring->waiting, link);
        publish(ring, request);
    }
    if (ring->sent == sent_before) return;
    ring->shared->available.index = ring->sent;
    eventfd_write(ring->kick_event, 1);
}

// A long range is sent in pieces, and a forced write is followed by a flush.
static bool advance(struct request *request) {
    if (request->length > MAX_RANGE_BYTES) {
        request->offset += MAX_RANGE_BYTES;
        request->length -= MAX_RANGE_BYTES;
        return true;
    }
    if (!(request->flags & BLKIO_REQ_FUA)) return false;
    *request = (struct request){.type = VIRTIO_BLK_T_FLUSH, .user_data = request->user_data};
    return true;
}

static struct request *take_abandoned(struct ring *ring) {
    struct request *request = STAILQ_FIRST(&ring->waiting);
    if (request) STAILQ_REMOVE_HEAD(&ring->waiting, link);
    for (int slot = 0; !request && slot < SLOTS; slot++) {
        request = ring->running[slot];
        ring->running[slot] = NULL;
    }
    return request;
}

// QEMU keeps asking until nothing is left, so the daemon need not signal meanwhile.
static bool has_finished(struct ring *ring) {
    if (ring->seen == ring->shared->used.index) {
        ring->shared->available.flags = 0;
        if (ring->seen == ring->shared->used.index) return false;
    }
    ring->shared->available.flags = VRING_AVAIL_F_NO_INTERRUPT;
    return true;
}

static struct request *take_finished(struct ring *ring, int *result) {
    *result = -EIO;
    while (!ring->is_shut_down && has_finished(ring)) {
        unsigned head = ring->shared->used.ring[ring->seen++ % SLOTS].id % SLOTS;
        struct request *request = ring->running[head];
        if (!request) continue;
        ring->running[head] = NULL;
        for (int i = slot_count(request); i--;) ring->free_slots[ring->free_count++] = request->slots[i];
        if (ring->shared->commands[head].status != VIRTIO_BLK_S_OK) return request;
        if (request->type == VIRTIO_BLK_T_IN) copy_data(ring, request);
        if (!advance(request)) {
            *result = 0;
            return request;
        }
        STAILQ_INSERT_TAIL(&ring->waiting, request, link);
    }
    return ring->is_shut_down ? take_abandoned(ring) : NULL;
}

// QEMU never asks to wait.
int blkioq_do_io(struct ring *ring, struct blkio_completion *completions, int min, int max, struct timespec *timeout) {
    int count = 0, result;
    struct request *request;
    while (count < max && (request = take_finished(ring, &result))) {
        completions[count++] = (struct blkio_completion){.user_data = request->user_data, .result = result};
        free(request);
    }
    send_waiting(ring);
    return count;
}

static void enqueue(struct ring *ring, struct request fields) {
    struct request *request = malloc(sizeof *request);
    // QEMU also aborts without memory, and keeps to "max-transfer".
    if (!request || (has_data(&fields) && fields.length > MAX_DATA_BYTES)) abort();
    *request = fields;
    STAILQ_INSERT_TAIL(&ring->waiting, request, link);
    if (ring->is_shut_down) eventfd_write(ring->completion_event, 1);
}

static uint64_t total_length(const struct iovec *parts, int count) {
    uint64_t length = 0;
    while (count--) length += parts[count].iov_len;
    return length;
}

void blkioq_readv(struct ring *ring, uint64_t offset, const struct iovec *parts, int count, void *user, uint32_t flags) {
    enqueue(ring, (struct request){VIRTIO_BLK_T_IN, 0, offset, total_length(parts, count), parts, .user_data = user});
}

void blkioq_writev(struct ring *ring, uint64_t offset, const struct iovec *parts, int count, void *user, uint32_t flags) {
    enqueue(ring, (struct request){VIRTIO_BLK_T_OUT, flags, offset, total_length(parts, count), parts, .user_data = user});
}

void blkioq_write_zeroes(struct ring *ring, uint64_t offset, uint64_t length, void *user, uint32_t flags) {
    enqueue(ring, (struct request){VIRTIO_BLK_T_WRITE_ZEROES, flags, offset, length, .user_data = user});
}

void blkioq_discard(struct ring *ring, uint64_t offset, uint64_t length, void *user, uint32_t flags) {
    enqueue(ring, (struct request){VIRTIO_BLK_T_DISCARD, 0, offset, length, .user_data = user});
}

void blkioq_flush(struct ring *ring, void *user, uint32_t flags) {
    enqueue(ring, (struct request){VIRTIO_BLK_T_FLUSH, .user_data = user});
}

// --- The connection. Nothing is sent on the socket after the handshake.

enum {
    VHOST_SET_FEATURES = 2,
    VHOST_SET_MEMORY = 5,
    VHOST_SET_RING_SIZE = 8,
    VHOST_SET_RING_ADDRESSES = 9,
    VHOST_SET_RING_BASE = 10,
    VHOST_SET_KICK = 12,
    VHOST_SET_CALL = 13,
    VHOST_GET_CONFIG = 24,
    VHOST_VERSION = 1,
    NO_FILE = -1,
};

static void shut_down(void *ring) { shutdown(((struct ring *)ring)->socket, SHUT_RDWR); }

static void *watch(void *argument) {
    struct ring *ring = argument;
    // With huge pages, a large request has few segments. Finding them can take too long for QEMU's main loop.
    madvise(ring->shared->buffers, sizeof ring->shared->buffers, MADV_COLLAPSE);
    while (poll(&(struct pollfd){ring->socket, POLLRDHUP, 0}, 1, -1) < 1) {}
    ring->is_shut_down = true;
    eventfd_write(ring->completion_event, 1);
    return NULL;
}

static bool send_message(struct ring *ring, uint32_t type, int file, void *body, uint32_t size) {
    uint32_t header[] = {type, VHOST_VERSION, size};
    struct iovec parts[] = {{header, sizeof header}, {body, size}};
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof file)] = {0};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
    if (file != NO_FILE) {
        message.msg_control = control;
        message.msg_controllen = sizeof control;
        struct cmsghdr *rights = CMSG_FIRSTHDR(&message);
        *rights = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof file), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(rights), &file, sizeof file);
    }
    return TEMP_FAILURE_RETRY(sendmsg(ring->socket, &message, MSG_NOSIGNAL)) == (ssize_t)(sizeof header + size);
}

// Sends a body of 64-bit words. In the messages about a queue, the low half of the first word is its number, 0.
#define SEND_WORDS(type, file, ...) \
    send_message(ring, type, file, (uint64_t[]){__VA_ARGS__}, sizeof((uint64_t[]){__VA_ARGS__}))

// The reply also proves that the daemon has accepted all earlier messages.
static bool read_capacity(struct ring *ring) {
    struct __attribute__((packed)) {
        uint32_t header[3], offset, size, flags;
        uint64_t sectors;
    } reply;
    uint32_t request[] = {0, sizeof reply.sectors, 0, 0, 0};
    if (!send_message(ring, VHOST_GET_CONFIG, NO_FILE, request, sizeof request) ||
        TEMP_FAILURE_RETRY(recv(ring->socket, &reply, sizeof reply, MSG_WAITALL)) != sizeof reply) {
        return false;
    }
    ring->capacity = reply.sectors * SECTOR;
    return true;
}

static bool shake_hands(struct ring *ring, int memory) {
    uint64_t features = 1ull << VIRTIO_F_VERSION_1 | 1 << VIRTIO_RING_F_INDIRECT_DESC | 1 << VIRTIO_BLK_F_FLUSH;
    return SEND_WORDS(VHOST_SET_FEATURES, NO_FILE, features) &&
           SEND_WORDS(VHOST_SET_MEMORY, memory, 1, 0, sizeof *ring->shared, 0, 0) &&
           SEND_WORDS(VHOST_SET_RING_SIZE, NO_FILE, (uint64_t)SLOTS << 32) &&
           SEND_WORDS(VHOST_SET_RING_BASE, NO_FILE, 0) &&
           SEND_WORDS(VHOST_SET_RING_ADDRESSES, NO_FILE, 0, offsetof(struct shared, descriptors),
                      offsetof(struct shared, used), offsetof(struct shared, available), 0) &&
           SEND_WORDS(VHOST_SET_CALL, ring->completion_event, 0) && SEND_WORDS(VHOST_SET_KICK, ring->kick_event, 0) &&
           read_capacity(ring);
}

// Linux makes a huge page only at an aligned address, and only where a small one exists.
static struct shared *map_for_huge_pages(int memory) {
    size_t bytes = roundup(sizeof(struct shared), getpagesize());
    char *space = mmap(NULL, bytes + HUGE_PAGE_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (space == MAP_FAILED) return MAP_FAILED;
    size_t gap = -(uintptr_t)space % HUGE_PAGE_BYTES;
    char *start = mmap(space + gap, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, memory, 0);
    munmap(space, gap);
    munmap(space + gap + bytes, HUGE_PAGE_BYTES - gap);
    for (size_t at = 0; start != MAP_FAILED && at < bytes; at += HUGE_PAGE_BYTES) start[at] = 0;
    return (struct shared *)start;
}

static bool map_and_connect(struct ring *ring, int memory) {
    if (ftruncate(memory, sizeof *ring->shared) != 0) return false;
    ring->shared = map_for_huge_pages(memory);
    struct timeval timeout = {.tv_sec = HANDSHAKE_SECONDS};
    return ring->shared != MAP_FAILED && ring->kick_event >= 0 && ring->completion_event >= 0 &&
           setsockopt(ring->socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
           connect(ring->socket, (struct sockaddr *)&ring->address, sizeof ring->address) == 0 &&
           shake_hands(ring, memory);
}

// The socket's file name is the name for "yank".
int blkio_connect(struct ring *ring) {
    if (!yank_register_instance) return -ENOSYS;
    ring->yank.node_name = basename(ring->address.sun_path);
    if (!yank_register_instance(&ring->yank, NULL)) {
        ring->yank.node_name = NULL;
        return -EEXIST;
    }
    yank_register_function(&ring->yank, shut_down, ring);
    int memory = memfd_create("belay-ring", MFD_CLOEXEC);
    if (memory < 0) return -errno;
    bool is_connected = map_and_connect(ring, memory);
    close(memory);
    return is_connected ? 0 : -ECONNREFUSED;
}

int blkio_start(struct ring *ring) {
    // QEMU expects its signals on its own threads.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&ring->watcher, NULL, watch, ring);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    ring->has_watcher = error == 0;
    return -error;
}

int blkio_create(const char *driver, struct ring **result) {
    if (strcmp(driver, "virtio-blk-vhost-user") != 0) return -ENOENT;
    struct ring *ring = *result = calloc(1, sizeof *ring);
    if (!ring) return -ENOMEM;
    ring->address.sun_family = AF_UNIX;
    ring->shared = MAP_FAILED;
    ring->socket = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ring->kick_event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    ring->completion_event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    STAILQ_INIT(&ring->waiting);
    for (int slot = SLOTS; slot--;) ring->free_slots[ring->free_count++] = slot;
    return 0;
}

void blkio_destroy(struct ring **pointer) {
    struct ring *ring = *pointer;
    shut_down(ring);
    if (ring->has_watcher) pthread_join(ring->watcher, NULL);
    if (ring->yank.node_name) {
        yank_unregister_function(&ring->yank, shut_down, ring);
        yank_unregister_instance(&ring->yank);
    }
    if (ring->shared != MAP_FAILED) munmap(ring->shared, sizeof *ring->shared);
    close(ring->socket);
    close(ring->kick_event);
    close(ring->completion_event);
    free(ring);
    *pointer = NULL;
}

// --- Properties

int blkio_get_int(struct ring *ring, const char *name, int *value) {
    static const struct {
        const char *name;
        int value;
    } properties[] = {
        {"request-alignment", SECTOR}, {"optimal-io-size", 0},            {"max-transfer", MAX_DATA_BYTES},
        {"buf-alignment", SECTOR},     {"optimal-buf-alignment", SECTOR}, {"max-segments", 1024},
    };
    for (size_t i = 0; i < sizeof properties / sizeof *properties; i++) {
        if (strcmp(name, properties[i].name) != 0) continue;
        *value = properties[i].value;
        return 0;
    }
    return -ENOENT;
}

int blkio_get_uint64(struct ring *ring, const char *name, uint64_t *value) {
    if (strcmp(name, "capacity") == 0) *value = ring->capacity;
    else if (strcmp(name, "mem-region-alignment") == 0) *value = 1;
    else return -ENOENT;
    return 0;
}

// All of these ask whether memory must be registered or pinned.
int blkio_get_bool(struct ring *ring, const char *name, bool *value) {
    *value = false;
    return 0;
}

int blkio_set_str(struct ring *ring, const char *name, const char *value) {
    if (strcmp(name, "path") != 0) return -ENOENT;
    if (strlen(value) >= sizeof ring->address.sun_path) return -ENAMETOOLONG;
    strcpy(ring->address.sun_path, value);
    return 0;
}

int blkio_set_bool(struct ring *ring, const char *name, bool value) { return strcmp(name, "read-only") ? -ENOENT : 0; }
int blkio_set_int(struct ring *ring, const char *name, int value) { return -ENOENT; }
const char *blkio_get_error_msg(void) { return "no ring to the storage daemon"; }
struct ring *blkio_get_queue(struct ring *ring, int index) { return ring; }
int blkioq_get_completion_fd(struct ring *ring) { return ring->completion_event; }
void blkioq_set_completion_fd_enabled(struct ring *ring, bool is_enabled) {}
int blkio_map_mem_region(struct ring *ring, const void *region) { return 0; }
void blkio_unmap_mem_region(struct ring *ring, const void *region) {}
int blkio_alloc_mem_region(struct ring *ring, void *region, size_t length) { return -ENOTSUP; }
void blkio_free_mem_region(struct ring *ring, const void *region) {}
