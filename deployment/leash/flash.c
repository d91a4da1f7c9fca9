// Preloaded into the QEMU of a VM with Secure Boot.
//
// QEMU does not track writes to the flash that holds the UEFI variables. A checkpoint would neither send the primary's
// changes nor undo the secondary's. This library marks the flash as dirty when the guest stops after changing it. It calls
// QEMU's internal functions, so the node uses it only after RepairSelfTest has passed.

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

// Weak, because wrapper scripts load this library too.
#define QEMU extern __attribute__((weak))
QEMU void *qemu_add_vm_change_state_handler(void (*handler)(void *, bool, int), void *argument);
QEMU void *qemu_ram_block_by_name(const char *name);
QEMU void *qemu_ram_get_host_addr(void *block);
QEMU uint64_t qemu_ram_get_used_length(void *block);
QEMU void *memory_region_from_host(void *host, uint64_t *offset);
QEMU void memory_region_set_dirty(void *region, uint64_t offset, uint64_t size);

static void on_run_state(void *argument, bool running, int state) {
    (void)argument, (void)state;
    static char *at_last_resume;
    void *block = qemu_ram_block_by_name("system.flash1");
    if (!block) return;
    char *flash = qemu_ram_get_host_addr(block);
    uint64_t size = qemu_ram_get_used_length(block), offset;
    if (running) {
        if (!at_last_resume) at_last_resume = malloc(size);
        if (at_last_resume) memcpy(at_last_resume, flash, size);
    } else if (!at_last_resume || memcmp(at_last_resume, flash, size) != 0) {
        memory_region_set_dirty(memory_region_from_host(flash, &offset), 0, size);
    }
}

__attribute__((constructor)) static void install(void) {
    if (qemu_add_vm_change_state_handler) qemu_add_vm_change_state_handler(on_run_state, NULL);
}
