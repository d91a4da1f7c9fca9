package dev.belay.doctor;

import java.lang.management.ManagementFactory;
import java.util.List;

/**
 * Checks that the memory configured for VMs is sufficient and does not exceed the total memory that
 * the operating system reports.
 */
record MemoryCheck(long memoryForVmsMiB) implements Check {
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
        return List.of(evaluate(os.getTotalMemorySize() / MIB, memoryForVmsMiB));
    }

    static Finding evaluate(long totalMiB, long memoryForVmsMiB) {
        if (memoryForVmsMiB > totalMiB) {
            return Finding.bad(
                    SUBJECT,
                    "VMs may use %d MiB, but the machine has only %d MiB. The kernel's OOM killer would terminate some of them."
                            .formatted(memoryForVmsMiB, totalMiB),
                    "Lower or remove belay.server.memory-mib.");
        }
        return memoryForVmsMiB < SMALL_LINUX_GUEST_MIB
                ? Finding.degraded(
                        SUBJECT,
                        "%d MiB total, but only %d MiB for VMs. Most VMs need more."
                                .formatted(totalMiB, memoryForVmsMiB),
                        "Add memory, or use this machine as a witness.")
                : Finding.good(
                        SUBJECT,
                        "%d MiB total, %d MiB for VMs.".formatted(totalMiB, memoryForVmsMiB));
    }
}
