// Preloaded into QEMU's programs, to limit how often they return free memory to the kernel.
//
// QEMU calls malloc_trim whenever it has freed a memory map. A lockstep secondary builds over a hundred maps for each
// checkpoint, and would have to fault the same pages in again every time.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <malloc.h>
#include <time.h>

enum { TRIM_INTERVAL_SECONDS = 10 };

// Only QEMU's RCU thread calls this function.
int malloc_trim(size_t padding) {
    static time_t next_trim_at;
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    if (now.tv_sec < next_trim_at) return 0;
    next_trim_at = now.tv_sec + TRIM_INTERVAL_SECONDS;
    int (*trim)(size_t) = dlsym(RTLD_NEXT, "malloc_trim");
    return trim(padding);
}
