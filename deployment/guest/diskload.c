// Keeps requests with direct I/O in flight on a disk, and prints how many complete per second.
//
// usage: diskload DEVICE read|write|flush BYTES DEPTH MILLISECONDS      flush: writes, each followed by a flush
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// With a prime stride, no two neighboring requests can be merged.
enum { MAX_DEPTH = 64, STRIDE = 40507, ALIGNMENT = 4096 };

static void require(bool is_true, const char *step) {
    if (is_true) return;
    perror(step);
    exit(1);
}

static double seconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int count, char **words) {
    require(count == 6, "usage");
    long bytes = atol(words[3]), depth = atol(words[4]);
    require(bytes > 0 && bytes % ALIGNMENT == 0 && depth > 0 && depth <= MAX_DEPTH, "usage");
    int disk = open(words[1], O_RDWR | O_DIRECT);
    require(disk >= 0, words[1]);
    long blocks = lseek(disk, 0, SEEK_END) / bytes, position = 0;
    require(blocks > 0, "size");
    aio_context_t context = 0;
    require(syscall(SYS_io_setup, depth, &context) == 0, "io_setup");

    struct iocb requests[MAX_DEPTH], *idle[MAX_DEPTH];
    for (int i = 0; i < depth; i++) {
        void *buffer = aligned_alloc(ALIGNMENT, bytes);
        require(buffer, "memory");
        requests[i] = (struct iocb){
            .aio_fildes = disk,
            .aio_lio_opcode = strcmp(words[2], "read") == 0 ? IOCB_CMD_PREAD : IOCB_CMD_PWRITE,
            .aio_buf = (uintptr_t)memset(buffer, 7, bytes),
            .aio_nbytes = bytes,
        };
        idle[i] = &requests[i];
    }

    bool flushes = strcmp(words[2], "flush") == 0;
    long idle_count = depth, completed = 0;
    double start = seconds(), end = start + atol(words[5]) / 1e3, now;
    while ((now = seconds()) < end) {
        for (int i = 0; i < idle_count; i++) {
            position = (position + STRIDE) % blocks;
            idle[i]->aio_offset = position * bytes;
        }
        require(syscall(SYS_io_submit, context, idle_count, idle) == idle_count, "io_submit");
        struct io_event events[MAX_DEPTH];
        idle_count = syscall(SYS_io_getevents, context, 1, depth, events, NULL);
        require(idle_count > 0, "io_getevents");
        for (int i = 0; i < idle_count; i++) {
            require(events[i].res == bytes, "request");
            idle[i] = (struct iocb *)(uintptr_t)events[i].obj;
        }
        require(!flushes || fdatasync(disk) == 0, "flush");
        completed += idle_count;
    }
    printf("%.1f requests per second\n", completed / (now - start));
    return 0;
}
