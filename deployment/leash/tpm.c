// Preloaded into a lockstep secondary that has a TPM.
//
// QEMU allocates new buffers for the TPM's state at each checkpoint, and never frees the old ones. This library frees them
// when the guest resumes, because the TPM emulator has received them by then. It relies on no offsets: it frees a buffer
// only if the TPM holds both the address and the size that the loader has just allocated.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <link.h>
#include <malloc.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>

typedef struct {
    uint32_t size;
    void *data;
} Buffer;

// Weak, because wrapper scripts load this library too.
#define QEMU extern __attribute__((weak))
QEMU void *qemu_add_vm_change_state_handler(void (*handler)(void *, bool, int), void *argument);
QEMU void *qemu_find_tpm_be(const char *id);
QEMU void tpm_sized_buffer_reset(Buffer *buffer);
QEMU void vmstate_load_vmsd(void);

enum { MAX_BUFFERS = 16 };

// The code of the function that loads device state.
static uintptr_t loader_start, loader_size;

// What that function has allocated since the guest last resumed. QEMU's global lock guards these.
static Buffer allocated[MAX_BUFFERS];
static int allocated_count;

static void *remember(void *data, size_t size, void *caller) {
    if ((uintptr_t)caller - loader_start < loader_size && data && allocated_count < MAX_BUFFERS) {
        allocated[allocated_count++] = (Buffer){size, data};
    }
    return data;
}

void *g_malloc(size_t size) {
    static void *(*_Atomic allocate)(size_t);
    if (!allocate) allocate = dlsym(RTLD_NEXT, "g_malloc");
    return remember(allocate(size), size, __builtin_return_address(0));
}

// QEMU 11.2 allocates the buffers with this one.
void *g_try_malloc(size_t size) {
    static void *(*_Atomic allocate)(size_t);
    if (!allocate) allocate = dlsym(RTLD_NEXT, "g_try_malloc");
    return remember(allocate(size), size, __builtin_return_address(0));
}

static void free_if_held(char *tpm, Buffer buffer) {
    size_t size = malloc_usable_size(tpm);
    for (size_t offset = 0; offset + sizeof buffer <= size; offset += _Alignof(Buffer)) {
        Buffer *field = (Buffer *)(tpm + offset);
        if (field->data == buffer.data && field->size == buffer.size) {
            tpm_sized_buffer_reset(field);
            // Tells the self-test, which cannot measure so small a leak.
            const char *proof = getenv("BELAY_TPM_PROOF");
            if (proof) mkdir(proof, 0700);
            return;
        }
    }
}

static void on_run_state(void *argument, bool running, int state) {
    (void)argument, (void)state;
    if (!running) return;
    char *tpm = qemu_find_tpm_be("tpm0");
    for (int index = 0; tpm && index < allocated_count; index++) free_if_held(tpm, allocated[index]);
    allocated_count = 0;
}

__attribute__((constructor)) static void install(void) {
    Dl_info info;
    ElfW(Sym) *symbol;
    if (!qemu_add_vm_change_state_handler || !qemu_find_tpm_be || !tpm_sized_buffer_reset || !vmstate_load_vmsd) return;
    if (!dladdr1(vmstate_load_vmsd, &info, (void **)&symbol, RTLD_DL_SYMENT) || !symbol) return;
    loader_start = (uintptr_t)vmstate_load_vmsd;
    loader_size = symbol->st_size;
    qemu_add_vm_change_state_handler(on_run_state, NULL);
}
