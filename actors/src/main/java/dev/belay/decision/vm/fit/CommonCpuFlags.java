package dev.belay.decision.vm.fit;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import dev.belay.model.CpuFlags;
import dev.belay.model.GuestOs;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Chooses CPU flags that keep a VM able to run on all of its eligible servers. */
public final class CommonCpuFlags {
    /** Their state changes between checkpoints, which has never been tried with Windows. */
    private static final List<String> FLAGS_EXCLUDED_IN_LOCKSTEP = List.of("hv-synic", "hv-stimer");

    private final VmSpec spec;
    private final List<CpuIdentity> reportedCpus;
    private final boolean haveAllServersReported;

    /** Takes what each eligible server has reported, if anything. */
    public CommonCpuFlags(VmSpec spec, List<Optional<QemuInfo>> servers) {
        this.spec = spec;
        this.reportedCpus =
                servers.stream()
                        .flatMap(Optional::stream)
                        .map(qemu -> CpuIdentity.parse(qemu.cpu()))
                        .toList();
        this.haveAllServersReported = reportedCpus.size() == servers.size();
    }

    /** An unknown server may lack any mitigation, but enlightenments depend only on its kernel. */
    public List<String> automaticFlags() {
        var enlightenments =
                CpuFlags.HYPER_V.stream()
                        .filter(_ -> spec.guestOs() == GuestOs.WINDOWS)
                        .filter(flag ->
                                spec.level() != ProtectionLevel.SYSTEM || !FLAGS_EXCLUDED_IN_LOCKSTEP.contains(flag))
                        .filter(this::isSupportedEverywhere);
        return Stream.concat(mitigations().filter(_ -> haveAllServersReported), enlightenments).toList();
    }

    /** Returns the VM's flags that some server has, so that a backup restores on other hardware. */
    public List<String> restorableFlags() {
        return spec.hardware().flags().stream()
                .filter(flag ->
                        reportedCpus.isEmpty()
                                || reportedCpus.stream().anyMatch(cpu -> cpu.flags().contains(flag)))
                .toList();
    }

    public Optional<String> warning() {
        return !haveAllServersReported
                        && mitigations().findAny().isPresent()
                        && mitigations().noneMatch(spec.hardware().flags()::contains)
                ? Optional.of(
                        "The VM has no CPU flags for Spectre mitigations, and Belay cannot choose them while a server is down. When all servers are up, set cpuFlags: none and then cpuFlags: auto.")
                : Optional.empty();
    }

    /** The host's CPU has them already, and a server's configured model takes precedence. */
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

    private boolean isSupportedEverywhere(String flag) {
        return !reportedCpus.isEmpty() && reportedCpus.stream().allMatch(cpu -> cpu.flags().contains(flag));
    }
}
