// Preloaded into every QEMU that may become a lockstep primary.
//
// QEMU computes page deltas (XBZRLE) from a cache of the pages that it sent last. The last pass before lockstep does not
// update that cache, so later deltas would corrupt the secondary's memory. This library empties the cache before that
// pass. It calls QEMU's internal functions, so the node uses it only after DeltaSelfTest has passed.

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Weak, because wrapper scripts load this library too.
#define QEMU extern __attribute__((weak))
QEMU void *qemu_add_vm_change_state_handler(void (*handler)(void *, bool, int), void *argument);
QEMU bool migrate_colo(void);
QEMU bool migrate_xbzrle(void);
QEMU bool migration_in_colo_state(void);
QEMU void migration_cancel(void);
QEMU uint64_t migrate_xbzrle_cache_size(void);
QEMU int xbzrle_cache_resize(uint64_t size, void *error);

static void on_run_state(void *argument, bool running, int state) {
    (void)argument, (void)state;
    if (running || !migrate_colo() || !migrate_xbzrle() || migration_in_colo_state()) return;
    // QEMU keeps the old cache if the size equals the configured one, or if it cannot allocate a new one.
    if (xbzrle_cache_resize(2 * migrate_xbzrle_cache_size(), NULL) != 0) migration_cancel();
}

__attribute__((constructor)) static void begin(void) {
    if (qemu_add_vm_change_state_handler && migrate_colo && migrate_xbzrle && migration_in_colo_state && migration_cancel
        && migrate_xbzrle_cache_size && xbzrle_cache_resize)
        qemu_add_vm_change_state_handler(on_run_state, NULL);
}
