package dev.belay.doctor;

import dev.belay.qemu.replica.GuestCpu;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Whether the processor runs VMs itself (KVM), or QEMU has to emulate theirs.
 *
 * @param onlyWithKvm the setting without which VMs would be emulated
 */
record Virtualisation(Optional<String> onlyWithKvm) implements Check {
    private static final String ABOUT = "virtualisation";
    private static final Path KVM = Path.of("/dev/kvm");
    private static final Path CPUS = Path.of("/proc/cpuinfo");

    /** A processor that a VM sees has this flag. */
    private static final String IN_A_VM = "hypervisor";

    /**
     * @param works whether KVM can be used
     * @param isThere whether its device exists
     * @param isRoot whether this process runs as root
     * @param flags those of the processor
     */
    record Seen(boolean works, boolean isThere, boolean isRoot, Set<String> flags) {}

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        var seen = new Seen(GuestCpu.hasKvm(), Files.exists(KVM), Rights.own().isRoot(), flags());
        return Stream.concat(
                        Stream.of(judge(seen, onlyWithKvm)), judgeItself(seen.flags()).stream())
                .toList();
    }

    /** A VM does not notice how long its host has paused it. */
    static Optional<Finding> judgeItself(Set<String> flags) {
        return flags.contains(IN_A_VM)
                ? Optional.of(
                        Finding.poor(
                                "machine",
                                "This machine is itself a VM. If its host pauses it, for example for a memory snapshot, it is considered down and its VMs fail over.",
                                "Never suspend this machine, and exclude memory from its snapshots."))
                : Optional.empty();
    }

    private static Set<String> flags() {
        try (var lines = Files.lines(CPUS)) {
            return lines.filter(line -> line.startsWith("flags"))
                    .findFirst()
                    .map(line -> Set.copyOf(List.of(line.split("\\s+"))))
                    .orElse(Set.of());
        } catch (IOException _) {
            return Set.of();
        }
    }

    static Finding judge(Seen seen, Optional<String> onlyWithKvm) {
        if (seen.works()) {
            return Finding.good(ABOUT, "Hardware virtualization (KVM) is available.");
        }
        if (seen.isThere() && !seen.isRoot()) {
            return Finding.unknown(
                    ABOUT, "You do not have permission to open /dev/kvm.", "Run as root.");
        }
        var fact =
                "%s, so %s."
                        .formatted(
                                cause(seen),
                                onlyWithKvm
                                        .map("VMs cannot start with %s"::formatted)
                                        .orElse(
                                                "VMs run under emulation, which is many times slower"));
        return new Finding(
                ABOUT,
                onlyWithKvm.isPresent() ? Finding.Verdict.BAD : Finding.Verdict.POOR,
                fact,
                remedy(seen.flags())
                        + onlyWithKvm.map(_ -> " Alternatively, remove that setting.").orElse(""));
    }

    private static String cause(Seen seen) {
        return seen.isThere() ? "/dev/kvm exists but KVM does not work" : "/dev/kvm is missing";
    }

    private static String remedy(Set<String> flags) {
        if (flags.contains("vmx") || flags.contains("svm")) {
            return "Load the module: modprobe %s. If that fails, enable virtualization in the BIOS."
                    .formatted(flags.contains("vmx") ? "kvm_intel" : "kvm_amd");
        }
        return flags.contains(IN_A_VM)
                ? "This machine is itself a VM. Enable nested virtualization on its host."
                : "Enable virtualization in the BIOS (Intel VT-x, AMD SVM).";
    }
}
