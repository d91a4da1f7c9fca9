// Preloaded into the QEMU that emulates a KVM host. Its VMRUN delivers an injected interrupt but also leaves it pending
// as an exception, so the inner guest sometimes gets it again with interrupts disabled, and deadlocks.

// Weak, because the shell of QEMU's wrapper script loads this too.
extern struct { void (*function)(void *, int, int); } helper_info_vmrun __attribute__((weak));
extern void helper_vmrun(void *cpu, int address_size, int length) __attribute__((weak));
extern void *qemu_get_cpu(int index) __attribute__((weak));
extern void cpu_loop_exit_noexc(void *cpu) __attribute__((weak));

// VMRUN does not return if it injects a real exception. The host has only one CPU.
static void vmrun_and_clear_exception(void *cpu, int address_size, int length) {
    helper_vmrun(cpu, address_size, length);
    cpu_loop_exit_noexc(qemu_get_cpu(0));
}

__attribute__((constructor)) static void install(void) {
    if (&helper_info_vmrun && helper_info_vmrun.function == helper_vmrun)
        helper_info_vmrun.function = vmrun_and_clear_exception;
}
