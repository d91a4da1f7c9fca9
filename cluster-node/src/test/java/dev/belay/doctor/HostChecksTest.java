package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.doctor.DiskCheck.Measurement;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.doctor.VirtualizationCheck.KvmState;
import dev.belay.health.BmcAccount;
import dev.belay.health.BmcSensor;
import dev.belay.qemu.QemuInstallation.MissingPrerequisite;
import dev.belay.qemu.host.Mounts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests how {@code belay doctor} rates the host's hardware and operating system. The verdict POOR
 * is a warning, and BAD is a failure.
 */
class HostChecksTest {
    private static final String PROC_STATUS_TEMPLATE =
            "Name:\tjava\nUid:\t0\t0\t0\t0\nCapPrm:\t0\nCapEff:\t%s\nCapBnd:\t0\n";

    private static ProcessPrivileges rootPrivileges(String capabilityMask) {
        return ProcessPrivileges.parse(PROC_STATUS_TEMPLATE.formatted(capabilityMask));
    }

    @Test
    void reportsMissingCapabilitiesWhenRunAsRoot() {
        assertThat(rootPrivileges("000001ffffffffff").toFinding().verdict())
                .isEqualTo(Verdict.GOOD);
        assertThat(rootPrivileges("000001ffffffefff").toFinding().description())
                .contains("missing: CAP_NET_ADMIN.");
        assertThat(rootPrivileges("00000000a80425fb").toFinding().description())
                .contains("missing", "CAP_NET_ADMIN, CAP_SYS_NICE");
    }

    @Test
    void suggestsSudoForNonRootUser() {
        var finding = new ProcessPrivileges(1000, 0).toFinding();
        assertThat(finding.verdict()).isEqualTo(Verdict.BAD);
        assertThat(finding.remedy()).contains("sudo belay doctor");
    }

    @ParameterizedTest
    @CsvSource({
        "3.10.0-1160.el7, BAD",
        "4.4.302, BAD",
        "4.5, POOR",
        "5.15.0-91-generic, POOR",
        "6.0.19, POOR",
        "6.1.0-18-amd64, GOOD",
        "10.0.1, GOOD",
        "unknown, UNKNOWN"
    })
    void ratesKernelVersion(String release, Verdict verdict) {
        assertThat(KernelVersionCheck.evaluate(release).verdict()).isEqualTo(verdict);
    }

    @Test
    void explainsHowToEnableKvm() {
        assertThat(evaluateWithoutKvm("vmx", "hypervisor").remedy()).contains("modprobe kvm_intel");
        assertThat(evaluateWithoutKvm("svm").remedy()).contains("modprobe kvm_amd");
        assertThat(evaluateWithoutKvm("hypervisor").remedy()).contains("nested");
        assertThat(evaluateWithoutKvm("sse").remedy()).contains("BIOS", "VT-x");
        assertThat(evaluateWithoutKvm("sse").verdict()).isEqualTo(Verdict.POOR);
    }

    private static Finding evaluateWithoutKvm(String... cpuFlags) {
        return VirtualizationCheck.evaluateDeviceAccess(
                new KvmState(false, false, true, Set.of(cpuFlags)), Optional.empty());
    }

    @Test
    void missingKvmIsFailureOnlyIfConfigurationRequiresIt() {
        var kvmState = new KvmState(false, true, true, Set.of());
        var hostCpuSetting = Optional.of("belay.qemu.cpu = host");
        assertThat(VirtualizationCheck.evaluateDeviceAccess(kvmState, hostCpuSetting).verdict())
                .isEqualTo(Verdict.BAD);
        assertThat(VirtualizationCheck.evaluateDeviceAccess(kvmState, hostCpuSetting).description())
                .contains("cannot start", "belay.qemu.cpu = host");
        assertThat(
                        VirtualizationCheck.evaluateDeviceAccess(
                                        new KvmState(false, true, false, Set.of()), hostCpuSetting)
                                .verdict())
                .isEqualTo(Verdict.UNKNOWN);
        assertThat(
                        VirtualizationCheck.evaluateDeviceAccess(
                                        new KvmState(true, true, false, Set.of()), hostCpuSetting)
                                .verdict())
                .isEqualTo(Verdict.GOOD);
    }

    @Test
    void warnsAgainstSuspendingVirtualizedServer() {
        assertThat(VirtualizationCheck.nestedVirtualizationWarning(Set.of("vmx", "hypervisor")))
                .hasValueSatisfying(
                        finding -> assertThat(finding.remedy()).contains("Never suspend"));
        assertThat(VirtualizationCheck.nestedVirtualizationWarning(Set.of("vmx"))).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "yes, '', GOOD",
        "no, '', POOR",
        "'', '', UNKNOWN",
        "'', 'Leap status     : Normal', GOOD",
        "no, 'Leap status     : Normal', GOOD",
        "'', 'Leap status     : Not synchronised', POOR"
    })
    void acceptsClockOnlyIfReportedAsSynchronized(
            String systemdOutput, String chronyOutput, Verdict verdict) {
        assertThat(
                        ClockSyncCheck.evaluate(
                                        systemdOutput, "Stratum : 3\n" + chronyOutput + "\n")
                                .verdict())
                .isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource({"8000, 6976, GOOD", "1400, 376, POOR", "8000, 8001, BAD"})
    void ratesMemoryAvailableToVms(long totalMib, long vmMemoryMib, Verdict verdict) {
        assertThat(MemoryCheck.evaluate(totalMib, vmMemoryMib).verdict()).isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource({
        "5000, 20, GOOD",
        "5000, 21, POOR",
        "5000, 100, BAD",
        "1023, 5, POOR",
        "15, 5, BAD"
    })
    void ratesDiskByFreeSpaceAndWriteLatency(
            long freeMib, long writeLatencyMillis, Verdict verdict) {
        assertThat(
                        evaluateDisk(
                                        freeMib,
                                        Optional.of(Duration.ofMillis(writeLatencyMillis)),
                                        true)
                                .verdict())
                .isEqualTo(verdict);
    }

    @Test
    void unwritableDiskIsFailureOnlyWhenRunAsRoot() {
        assertThat(evaluateDisk(5000, Optional.empty(), true).verdict()).isEqualTo(Verdict.BAD);
        assertThat(evaluateDisk(5000, Optional.empty(), false).verdict())
                .isEqualTo(Verdict.UNKNOWN);
    }

    private static Finding evaluateDisk(
            long freeMib, Optional<Duration> writeLatency, boolean isRoot) {
        return DiskCheck.evaluate(
                new Measurement("belay.node.data-dir", Path.of("/d"), freeMib << 20, writeLatency),
                isRoot);
    }

    @Test
    void detectsDirectoryOnUnmountedFileSystem() {
        var fstab =
                List.of(
                        "# /dev/sdx /srv/old ext4",
                        "UUID=1 / ext4 defaults 0 1",
                        "UUID=2 none swap sw",
                        "UUID=3 /srv/my\\040vms ext4 defaults 0 2");
        var activeMounts = List.of("/dev/sda1 / ext4 rw 0 0");
        var vmDirectory = Path.of("/srv/my vms/belay");

        assertThat(Mounts.of(fstab, activeMounts).findMissingMount(vmDirectory))
                .contains(Path.of("/srv/my vms"));
        assertThat(Mounts.of(fstab, activeMounts).findMissingMount(Path.of("/var/lib/belay")))
                .isEmpty();
        assertThat(
                        Mounts.of(
                                        fstab,
                                        List.of(
                                                activeMounts.getFirst(),
                                                "/dev/sdb1 /srv/my\\040vms ext4 rw 0 0"))
                                .findMissingMount(vmDirectory))
                .isEmpty();
        assertThat(DiskCheck.notMountedFinding(vmDirectory, Path.of("/srv/my vms")).remedy())
                .contains("mount '/srv/my vms'");
    }

    @Test
    void reportsEachMissingProgramOnceWithRemedy() {
        var missingPrerequisites =
                List.of(
                        new MissingPrerequisite("QEMU", "qemu-system is missing.", "Install it."),
                        new MissingPrerequisite("QEMU", "qemu-img is missing.", "Install it."),
                        new MissingPrerequisite("ip", "ip is missing.", "Install iproute2."));

        assertThat(RequiredProgramsCheck.evaluate(missingPrerequisites, true, Optional.empty()))
                .containsExactly(
                        Finding.bad("QEMU", "qemu-system is missing.", "Install it."),
                        Finding.bad("ip", "ip is missing.", "Install iproute2."));
        assertThat(
                        RequiredProgramsCheck.evaluate(
                                        missingPrerequisites, false, Optional.empty())
                                .getFirst()
                                .remedy())
                .contains("belay node --help", "Install it.");
    }

    @Test
    void ignoresMissingQemuIfRunningNodeReportsQemuVersion() {
        var missingPrerequisites =
                List.of(new MissingPrerequisite("QEMU", "qemu-system is missing.", "Install it."));
        assertThat(
                        RequiredProgramsCheck.evaluate(
                                missingPrerequisites, false, Optional.of("11.1.3")))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.GOOD);
                    assertThat(finding.description()).contains("11.1.3");
                });
    }

    @Test
    void reportsUnhealthyComponents() {
        var findings =
                HardwareHealthCheck.toFindings(
                        List.of(
                                new Component(
                                        Kind.DRIVE, "/dev/sda", Health.FAILED, "SMART failure"),
                                new Component(Kind.DRIVE, "/dev/sdb", Health.HEALTHY, ""),
                                new Component(Kind.MEMORY, "", Health.UNKNOWN, "no EDAC"),
                                new Component(Kind.PRESSURE, "io", Health.DEGRADED, "busy")));

        assertThat(findings)
                .extracting(Finding::subject, Finding::verdict)
                .containsExactly(
                        tuple("drive /dev/sda", Verdict.BAD),
                        tuple("pressure io", Verdict.POOR),
                        tuple("health", Verdict.GOOD));
    }

    @Test
    void sanitizesDescriptionToOneLine() {
        var finding = Finding.bad("x", "a\n\tb \u001b[31m\u009b1m\u202e", "");
        assertThat(finding.description()).isEqualTo("a b ?[31m?1m?");
    }

    @Test
    void warnsOfConfiguredControllerThatCannotBeRead() {
        var bmc =
                new BmcAccount(
                        "https://127.0.0.1:1",
                        "monitor",
                        Path.of("/nowhere/password"),
                        "",
                        Set.of(),
                        Duration.ofMinutes(1));

        var finding =
                HardwareHealthCheck.unreadableBmc(BmcSensor.of(bmc).poll(), bmc).orElseThrow();

        assertThat(finding.verdict()).isEqualTo(Finding.Verdict.POOR);
        assertThat(finding.toString()).contains("belay.bmc.password-file cannot be read");
    }
}
