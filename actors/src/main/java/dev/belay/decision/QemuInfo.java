package dev.belay.decision;

import dev.belay.model.Since;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * The QEMU installation that Belay detected on a server.
 *
 * @param version the version that QEMU reports, such as {@code 11.1.3}
 * @param machine the versioned machine type for VMs that start on this server
 * @param accelerator QEMU's accelerator, such as {@code kvm}
 * @param cpuText only the released form of the last two components
 * @param lockstepProblem why this QEMU must not be used for lockstep (running one VM on two
 *     servers); empty if lockstep was verified to work
 * @param supportsSecureBootInLockstep whether checkpoints include the flash memory that holds the
 *     UEFI variables
 */
public record QemuInfo(
        String version,
        String machine,
        String accelerator,
        @WireName("cpu") String cpuText,
        @WireName("unproven") Optional<String> lockstepProblem,
        @Since(5) @WireName("cpuIdentity") CpuIdentity cpu,
        @Since(5) boolean supportsSecureBootInLockstep) {

    public QemuInfo(
            String version,
            String machine,
            String accelerator,
            CpuIdentity cpu,
            Optional<String> lockstepProblem) {
        // Without a vendor, the text has no details, and every release must see the same CPU.
        this(
                version,
                machine,
                accelerator,
                cpu.text(),
                lockstepProblem,
                cpu.vendor().isEmpty() ? CpuIdentity.ofModel(cpu.model()) : cpu,
                false);
    }

    public QemuInfo withSecureBootInLockstep() {
        return new QemuInfo(
                version,
                machine,
                accelerator,
                cpu.text() + "; Secure Boot in lockstep",
                lockstepProblem,
                cpu,
                true);
    }
}
