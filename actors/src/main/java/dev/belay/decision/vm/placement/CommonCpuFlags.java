package dev.belay.decision.vm.placement;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Chooses a VM's CPU flags so that the VM can run on all of its eligible servers. */
public final class CommonCpuFlags {
    /**
     * These flags add CPU state that changes between lockstep checkpoints. They have not been
     * tested with Windows in lockstep.
     */
    private static final List<String> FLAGS_EXCLUDED_IN_LOCKSTEP = List.of("hv-synic", "hv-stimer");

    private final VmSpec spec;
    private final List<CpuIdentity> reportedCpus;
    private final boolean haveAllServersReported;

    /**
     * Creates an instance for one VM.
     *
     * @param serverReports the QEMU and CPU details of each eligible server; an entry is empty if
     *     that server has not reported them
     */
    public CommonCpuFlags(VmSpec spec, List<Optional<QemuInfo>> serverReports) {
        this.spec = spec;
        this.reportedCpus =
                serverReports.stream().flatMap(Optional::stream).map(QemuInfo::cpu).toList();
        this.haveAllServersReported = reportedCpus.size() == serverReports.size();
    }

    /**
     * Returns the flags for {@code cpuFlags: auto}. Spectre mitigations are added only if all
     * servers have reported, because support depends on each server's CPU. Hyper-V enlightenments
     * (paravirtual features for Windows) are added even if reports are missing, because support
     * depends only on the kernel.
     */
    public List<String> automaticFlags() {
        var enlightenments =
                CpuFlags.HYPER_V.stream()
                        .filter(_ -> spec.guestOs() == GuestOs.WINDOWS)
                        .filter(flag ->
                                spec.level() != ProtectionLevel.SYSTEM
                                        || !FLAGS_EXCLUDED_IN_LOCKSTEP.contains(flag))
                        .filter(flag -> !flag.equals(CpuFlags.UNSAFE_ON_AMD) || areAllIntel())
                        .filter(this::isSupportedEverywhere);
        return Stream.concat(mitigations().filter(_ -> haveAllServersReported), enlightenments)
                .toList();
    }

    /**
     * Returns the VM's flags, except those that no server supports. Dropping those flags allows a
     * backup to be restored on different hardware.
     */
    public List<String> restorableFlags() {
        return spec.hardware().cpuFlagsOrEmpty().stream()
                .filter(flag ->
                        reportedCpus.isEmpty()
                                || reportedCpus.stream()
                                        .anyMatch(cpu -> cpu.flags().contains(flag)))
                .toList();
    }

    public Optional<String> missingMitigationsWarning() {
        return !haveAllServersReported
                        && mitigations().findAny().isPresent()
                        && mitigations().noneMatch(spec.hardware().cpuFlagsOrEmpty()::contains)
                ? Optional.of(
                        "The VM has no CPU flags for Spectre mitigations, and Belay cannot choose them while a server is down. When all servers are up, set cpuFlags: none and then cpuFlags: auto.")
                : Optional.empty();
    }

    /**
     * Returns the Spectre mitigation flags that all servers support. Returns none for the CPU
     * models "host" and "max", which already include them, and none if the VM specifies no model,
     * because the server's CPU setting then applies.
     */
    private Stream<String> mitigations() {
        return CpuFlags.ALL.stream()
                .filter(_ ->
                        spec.hardware().cpu().filter(cpu -> !cpu.matches("host|max")).isPresent())
                .filter(this::isSupportedEverywhere)
                .filter(flag ->
                        reportedCpus.stream()
                                .allMatch(
                                        cpu -> CpuFlags.mitigations(cpu.vendor()).contains(flag)));
    }

    private boolean areAllIntel() {
        return haveAllServersReported
                && reportedCpus.stream().allMatch(cpu -> cpu.vendor().equals("GenuineIntel"));
    }

    private boolean isSupportedEverywhere(String flag) {
        return !reportedCpus.isEmpty()
                && reportedCpus.stream().allMatch(cpu -> cpu.flags().contains(flag));
    }
}
