package dev.belay.doctor;

import dev.belay.qemu.host.KvmCheck;
import dev.belay.qemu.host.QemuSettings;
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
record Virtualisation(QemuSettings qemu, Optional<String> onlyWithKvm) implements Check {
    private static final String ABOUT = "virtualisation";
    private static final Path KVM = Path.of("/dev/kvm");
    private static final Path CPUS = Path.of("/proc/cpuinfo");

    /** A processor that a VM sees has this flag. */
    private static final String IN_A_VM = "hypervisor";

    /**
     * @param works whether /dev/kvm opens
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
        var seen =
                new Seen(KvmCheck.deviceOpens(), Files.exists(KVM), Rights.own().isRoot(), flags());
        return Stream.concat(
                        Stream.of(seen.works() ? boot(seen) : judge(seen, onlyWithKvm)),
                        judgeItself(seen.flags()).stream())
                .toList();
    }

    @Override
    public boolean hasOwnLimit() {
        return true;
    }

    private Finding boot(Seen seen) {
        if (!qemu.prefersKvm()) {
            return Finding.poor(
                    ABOUT,
                    "VMs run under emulation, which is many times slower, because belay.qemu.accel is %s."
                            .formatted(qemu.accel()),
                    "Remove that setting to use KVM.");
        }
        return KvmCheck.with(qemu.system())
                .map(check ->
                        check.failure()
                                .map(why -> broken(why, onlyWithKvm))
                                .orElseGet(() -> judge(seen, onlyWithKvm)))
                .orElse(
                        Finding.unknown(
                                ABOUT,
                                "/dev/kvm opens, but QEMU and the test guest are needed to test it.",
                                "To fetch both and test KVM, run: belay demo --accel kvm"));
    }

    static Finding broken(String why, Optional<String> onlyWithKvm) {
        var remedy =
                "If this machine is a VM, enable nested virtualization on its host. Otherwise check dmesg for KVM errors.";
        return onlyWithKvm
                .map(setting ->
                        Finding.bad(
                                ABOUT,
                                "%s, so VMs cannot run with %s.".formatted(why, setting),
                                remedy))
                .orElse(
                        Finding.poor(
                                ABOUT,
                                why
                                        + (KvmCheck.isConclusive(why)
                                                ? ", so VMs run under emulation, which is many times slower."
                                                : ", so VMs may fail to start."),
                                remedy));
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
