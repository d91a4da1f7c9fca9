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
 * Checks whether VMs can use hardware virtualization (KVM) instead of emulation.
 *
 * @param settingThatRequiresKvm the setting, if any, that prevents falling back to emulation
 */
record VirtualizationCheck(QemuSettings qemu, Optional<String> settingThatRequiresKvm)
        implements Check {
    private static final String SUBJECT = "virtualisation";
    private static final Path KVM_DEVICE = Path.of("/dev/kvm");
    private static final Path CPU_INFO = Path.of("/proc/cpuinfo");

    /** The CPU flag that is set inside a VM. */
    private static final String HYPERVISOR_FLAG = "hypervisor";

    record KvmState(
            boolean canOpenDevice, boolean deviceExists, boolean isRoot, Set<String> cpuFlags) {}

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        var state =
                new KvmState(
                        KvmCheck.canOpenDevice(),
                        Files.exists(KVM_DEVICE),
                        ProcessPrivileges.current().isRoot(),
                        cpuFlags());
        return Stream.concat(
                        Stream.of(
                                state.canOpenDevice()
                                        ? checkKvmWorks(state)
                                        : evaluateDeviceAccess(state, settingThatRequiresKvm)),
                        nestedVirtualizationWarning(state.cpuFlags()).stream())
                .toList();
    }

    @Override
    public boolean hasOwnTimeout() {
        return true;
    }

    private Finding checkKvmWorks(KvmState state) {
        if (!qemu.prefersKvm()) {
            return Finding.degraded(
                    SUBJECT,
                    "VMs run under emulation, which is many times slower, because belay.qemu.accel is %s."
                            .formatted(qemu.accel()),
                    "Remove that setting to use KVM.");
        }
        return KvmCheck.of(qemu.qemuBinary())
                .map(check ->
                        check.bootAndFindFailure()
                                .map(failure -> brokenKvmFinding(failure, settingThatRequiresKvm))
                                .orElseGet(
                                        () -> evaluateDeviceAccess(state, settingThatRequiresKvm)))
                .orElse(
                        Finding.unknown(
                                SUBJECT,
                                "/dev/kvm opens, but QEMU and the test guest are needed to test it.",
                                "To fetch both and test KVM, run: belay demo --accel kvm"));
    }

    static Finding brokenKvmFinding(
            KvmCheck.Failure failure, Optional<String> settingThatRequiresKvm) {
        var reason = failure.reason();
        var remedy =
                "If this machine is a VM, enable nested virtualization on its host. Otherwise check dmesg for KVM errors.";
        return settingThatRequiresKvm
                .map(setting ->
                        Finding.bad(
                                SUBJECT,
                                "%s, so VMs cannot run with %s.".formatted(reason, setting),
                                remedy))
                .orElse(
                        Finding.degraded(
                                SUBJECT,
                                reason
                                        + (failure.provesKvmIsBroken()
                                                ? ", so VMs run under emulation, which is many times slower."
                                                : ", so VMs may fail to start."),
                                remedy));
    }

    /**
     * Warns if this machine is itself a VM. The host can pause such a machine, and the machine
     * cannot measure how long the pause lasted.
     */
    static Optional<Finding> nestedVirtualizationWarning(Set<String> cpuFlags) {
        return cpuFlags.contains(HYPERVISOR_FLAG)
                ? Optional.of(
                        Finding.degraded(
                                "machine",
                                "This machine is itself a VM. If its host pauses it, for example for a memory snapshot, it is considered down and its VMs fail over.",
                                "Never suspend this machine, and exclude memory from its snapshots."))
                : Optional.empty();
    }

    private static Set<String> cpuFlags() {
        try (var lines = Files.lines(CPU_INFO)) {
            return lines.filter(line -> line.startsWith("flags"))
                    .findFirst()
                    .map(line -> Set.copyOf(List.of(line.split("\\s+"))))
                    .orElse(Set.of());
        } catch (IOException _) {
            return Set.of();
        }
    }

    /**
     * Rates missing KVM as broken (BAD) if a setting requires KVM, otherwise as degraded (POOR).
     */
    static Finding evaluateDeviceAccess(KvmState state, Optional<String> settingThatRequiresKvm) {
        if (state.canOpenDevice()) {
            return Finding.good(SUBJECT, "Hardware virtualization (KVM) is available.");
        }
        if (state.deviceExists() && !state.isRoot()) {
            return Finding.unknown(
                    SUBJECT, "You do not have permission to open /dev/kvm.", "Run as root.");
        }
        var description =
                "%s, so %s."
                        .formatted(
                                describeDeviceProblem(state),
                                settingThatRequiresKvm
                                        .map("VMs cannot start with %s"::formatted)
                                        .orElse(
                                                "VMs run under emulation, which is many times slower"));
        return new Finding(
                SUBJECT,
                settingThatRequiresKvm.isPresent() ? Finding.Verdict.BAD : Finding.Verdict.POOR,
                description,
                remedy(state.cpuFlags())
                        + settingThatRequiresKvm
                                .map(_ -> " Alternatively, remove that setting.")
                                .orElse(""));
    }

    private static String describeDeviceProblem(KvmState state) {
        return state.deviceExists()
                ? "/dev/kvm exists but KVM does not work"
                : "/dev/kvm is missing";
    }

    private static String remedy(Set<String> cpuFlags) {
        if (cpuFlags.contains("vmx") || cpuFlags.contains("svm")) {
            return "Load the module: modprobe %s. If that fails, enable virtualization in the BIOS."
                    .formatted(cpuFlags.contains("vmx") ? "kvm_intel" : "kvm_amd");
        }
        return cpuFlags.contains(HYPERVISOR_FLAG)
                ? "This machine is itself a VM. Enable nested virtualization on its host."
                : "Enable virtualization in the BIOS (Intel VT-x, AMD SVM).";
    }
}
