package dev.belay.decision;

import dev.belay.model.WireName;
import java.util.Optional;

/**
 * The QEMU installation that Belay detected on a server.
 *
 * @param version the version that QEMU reports, such as {@code 11.1.3}
 * @param machine the versioned machine type for VMs that start on this server
 * @param accelerator QEMU's accelerator, such as {@code kvm}
 * @param cpu the text form of a {@link CpuIdentity}, and possibly {@link #SECURE_BOOT_SUFFIX}
 * @param lockstepProblem why this QEMU must not be used for lockstep (running one VM on two
 *     servers); empty if lockstep was verified to work
 */
public record QemuInfo(
        String version,
        String machine,
        String accelerator,
        String cpu,
        @WireName("unproven") Optional<String> lockstepProblem) {

    /** Appended to {@link #cpu}, because the stored format of this record cannot gain a field. */
    static final String SECURE_BOOT_SUFFIX = "; Secure Boot in lockstep";

    /** Returns whether checkpoints include the flash memory that holds the UEFI variables. */
    public boolean supportsSecureBootInLockstep() {
        return cpu.endsWith(SECURE_BOOT_SUFFIX);
    }

    public String cpuDescription() {
        return cpu.replace(SECURE_BOOT_SUFFIX, "");
    }

    public QemuInfo withSecureBootInLockstep() {
        return new QemuInfo(
                version, machine, accelerator, cpu + SECURE_BOOT_SUFFIX, lockstepProblem);
    }
}
