package dev.belay.doctor;

import java.lang.management.ManagementFactory;
import java.util.List;

/** Checks that the memory configured for VMs is sufficient and does not exceed physical memory. */
record MemoryCheck(long vmMemoryMiB) implements Check {
    private static final String SUBJECT = "memory";
    private static final int MIB = 1024 * 1024;

    private static final long SMALL_LINUX_GUEST_MIB = 512;

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        var os =
                (com.sun.management.OperatingSystemMXBean)
                        ManagementFactory.getOperatingSystemMXBean();
        return List.of(evaluate(os.getTotalMemorySize() / MIB, vmMemoryMiB));
    }

    static Finding evaluate(long totalMiB, long vmMemoryMiB) {
        if (vmMemoryMiB > totalMiB) {
            return Finding.bad(
                    SUBJECT,
                    "VMs may use %d MiB, but the machine has only %d MiB. The kernel's OOM killer would terminate some of them."
                            .formatted(vmMemoryMiB, totalMiB),
                    "Lower or remove belay.server.memory-mib.");
        }
        return vmMemoryMiB < SMALL_LINUX_GUEST_MIB
                ? Finding.poor(
                        SUBJECT,
                        "%d MiB total, but only %d MiB for VMs. Most VMs need more."
                                .formatted(totalMiB, vmMemoryMiB),
                        "Add memory, or use this machine as a witness.")
                : Finding.good(
                        SUBJECT, "%d MiB total, %d MiB for VMs.".formatted(totalMiB, vmMemoryMiB));
    }
}
