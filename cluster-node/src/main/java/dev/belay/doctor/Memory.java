package dev.belay.doctor;

import java.lang.management.ManagementFactory;
import java.util.List;

/**
 * Whether there is memory for VMs.
 *
 * @param forVms in MiB, as configured
 */
record Memory(long forVms) implements Check {
    private static final String ABOUT = "memory";
    private static final int MIB = 1024 * 1024;

    /** What a small Linux server takes, in MiB. */
    private static final long SMALL_VM = 512;

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        var machine =
                (com.sun.management.OperatingSystemMXBean)
                        ManagementFactory.getOperatingSystemMXBean();
        return List.of(judge(machine.getTotalMemorySize() / MIB, forVms));
    }

    static Finding judge(long machine, long forVms) {
        if (forVms > machine) {
            return Finding.bad(
                    ABOUT,
                    "VMs may use %d MiB, but the machine has only %d MiB. The kernel's OOM killer would terminate some of them."
                            .formatted(forVms, machine),
                    "Lower or remove belay.server.memory-mib.");
        }
        return forVms < SMALL_VM
                ? Finding.poor(
                        ABOUT,
                        "%d MiB total, but only %d MiB for VMs. Most VMs need more."
                                .formatted(machine, forVms),
                        "Add memory, or use this machine as a witness.")
                : Finding.good(ABOUT, "%d MiB total, %d MiB for VMs.".formatted(machine, forVms));
    }
}
