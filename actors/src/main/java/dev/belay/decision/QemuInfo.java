package dev.belay.decision;

import dev.belay.model.WireName;
import java.util.Optional;

/**
 * What a server runs VMs with, as its node found it.
 *
 * @param version as QEMU tells it, {@code 11.1.3} say
 * @param machine the versioned machine type that a VM gets which starts there
 * @param accelerator what runs a guest's code there, {@code kvm} say
 * @param cpu the text of a {@link CpuIdentity}
 * @param lockstepProblem why no VM may run in lockstep with it, in a clause; empty: it was seen to do so
 */
public record QemuInfo(
        String version,
        String machine,
        String accelerator,
        String cpu,
        @WireName("unproven") Optional<String> lockstepProblem) {}
