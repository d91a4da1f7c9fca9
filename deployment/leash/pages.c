// Preloaded into an emulated lockstep secondary.
//
// A checkpoint overwrites guest memory without discarding the code that QEMU has translated from it, so the guest would
// keep running the old code. This library discards it for each page that changes. It calls QEMU's internal functions, so
// the node uses it only after RepairSelfTest has passed.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <link.h>
#include <stdint.h>
#include <string.h>

// Weak, because wrapper scripts load this library too.
#define QEMU extern __attribute__((weak))
QEMU void colo_flush_ram_cache(void);
QEMU uint64_t qemu_ram_addr_from_host(void *host);
QEMU void tb_invalidate_phys_range(void *cpu, uint64_t first, uint64_t last);

enum { PAGE = 4096 };

// The code of the function that applies a checkpoint.
static uintptr_t loader_start, loader_size;

static void copy_changed_pages(char *to, const char *from, size_t size) {
    uint64_t address = qemu_ram_addr_from_host(to);
    for (size_t offset = 0; offset < size; offset += PAGE) {
        if (memcmp(to + offset, from + offset, PAGE) == 0) continue;
        tb_invalidate_phys_range(NULL, address + offset, address + offset + PAGE - 1);
        memmove(to + offset, from + offset, PAGE);
    }
}

void *memcpy(void *to, const void *from, size_t size) {
    uintptr_t caller = (uintptr_t)__builtin_return_address(0);
    if (caller - loader_start >= loader_size || size % PAGE != 0) return memmove(to, from, size);
    copy_changed_pages(to, from, size);
    return to;
}

__attribute__((constructor)) static void find_loader(void) {
    Dl_info info;
    ElfW(Sym) *symbol;
    if (!colo_flush_ram_cache || !qemu_ram_addr_from_host || !tb_invalidate_phys_range) return;
    if (!dladdr1(colo_flush_ram_cache, &info, (void **)&symbol, RTLD_DL_SYMENT) || !symbol) return;
    loader_start = (uintptr_t)colo_flush_ram_cache;
    loader_size = symbol->st_size;
}
