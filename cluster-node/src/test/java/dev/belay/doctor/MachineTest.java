package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.doctor.Disks.Place;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.doctor.Virtualisation.Seen;
import dev.belay.qemu.Installation.Lack;
import dev.belay.qemu.host.Mounts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What is said of the machine itself, by what was seen of it. */
class MachineTest {
    private static final String ROOT =
            "Name:\tjava\nUid:\t0\t0\t0\t0\nCapPrm:\t0\nCapEff:\t%s\nCapBnd:\t0\n";

    private static Rights rights(String capabilities) {
        return Rights.of(ROOT.formatted(capabilities));
    }

    @Test
    void rootInAContainerMayLackRights() {
        assertThat(rights("000001ffffffffff").judge().verdict()).isEqualTo(Verdict.GOOD);
        assertThat(rights("000001ffffffefff").judge().fact()).contains("missing: CAP_NET_ADMIN.");
        assertThat(rights("00000000a80425fb").judge().fact())
                .contains("missing", "CAP_NET_ADMIN, CAP_SYS_NICE");
    }

    @Test
    void whoIsNotRootIsToldToBe() {
        var user = new Rights(1000, 0).judge();
        assertThat(user.verdict()).isEqualTo(Verdict.BAD);
        assertThat(user.remedy()).contains("sudo belay doctor");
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
    void linuxMustBeNewEnough(String release, Verdict verdict) {
        assertThat(Kernel.judge(release).verdict()).isEqualTo(verdict);
    }

    @Test
    void withoutKvmItIsSaidWhereToSwitchItOn() {
        assertThat(virtualisation("vmx", "hypervisor").remedy()).contains("modprobe kvm_intel");
        assertThat(virtualisation("svm").remedy()).contains("modprobe kvm_amd");
        assertThat(virtualisation("hypervisor").remedy()).contains("nested");
        assertThat(virtualisation("sse").remedy()).contains("BIOS", "VT-x");
        assertThat(virtualisation("sse").verdict()).isEqualTo(Verdict.POOR);
    }

    private static Finding virtualisation(String... flags) {
        return Virtualisation.judge(new Seen(false, false, true, Set.of(flags)), Optional.empty());
    }

    @Test
    void noKvmIsBadOnlyWhereASettingNeedsIt() {
        var seen = new Seen(false, true, true, Set.of());
        var host = Optional.of("belay.qemu.cpu = host");
        assertThat(Virtualisation.judge(seen, host).verdict()).isEqualTo(Verdict.BAD);
        assertThat(Virtualisation.judge(seen, host).fact())
                .contains("cannot start", "belay.qemu.cpu = host");
        assertThat(Virtualisation.judge(new Seen(false, true, false, Set.of()), host).verdict())
                .isEqualTo(Verdict.UNKNOWN);
        assertThat(Virtualisation.judge(new Seen(true, true, false, Set.of()), host).verdict())
                .isEqualTo(Verdict.GOOD);
    }

    @Test
    void aServerThatIsAVmMayNotBePaused() {
        assertThat(Virtualisation.judgeItself(Set.of("vmx", "hypervisor")))
                .hasValueSatisfying(
                        finding -> assertThat(finding.remedy()).contains("Never suspend"));
        assertThat(Virtualisation.judgeItself(Set.of("vmx"))).isEmpty();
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
    void aClockOfWhichNobodyTellsIsNotCalledGood(String systemd, String chrony, Verdict verdict) {
        assertThat(Clock.judge(systemd, "Stratum : 3\n" + chrony + "\n").verdict())
                .isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource({"8000, 6976, GOOD", "1400, 376, POOR", "8000, 8001, BAD"})
    void vmsNeedMemoryThatIsThere(long machine, long forVms, Verdict verdict) {
        assertThat(Memory.judge(machine, forVms).verdict()).isEqualTo(verdict);
    }

    @ParameterizedTest
    @CsvSource({
        "5000, 20, GOOD",
        "5000, 21, POOR",
        "5000, 100, BAD",
        "1023, 5, POOR",
        "15, 5, BAD"
    })
    void aDiskNeedsRoomAndSpeed(long freeMib, long millis, Verdict verdict) {
        assertThat(disk(freeMib, Optional.of(Duration.ofMillis(millis)), true).verdict())
                .isEqualTo(verdict);
    }

    @Test
    void onlyRootKnowsThatNothingCanBeWritten() {
        assertThat(disk(5000, Optional.empty(), true).verdict()).isEqualTo(Verdict.BAD);
        assertThat(disk(5000, Optional.empty(), false).verdict()).isEqualTo(Verdict.UNKNOWN);
    }

    private static Finding disk(long freeMib, Optional<Duration> write, boolean isRoot) {
        return Disks.judge(
                new Place("belay.node.data-dir", Path.of("/d"), freeMib << 20, write), isRoot);
    }

    @Test
    void aFolderWhoseDiskIsNotMountedIsNotTheRightOne() {
        var wanted =
                List.of(
                        "# /dev/sdx /srv/old ext4",
                        "UUID=1 / ext4 defaults 0 1",
                        "UUID=2 none swap sw",
                        "UUID=3 /srv/my\\040vms ext4 defaults 0 2");
        var there = List.of("/dev/sda1 / ext4 rw 0 0");
        var vms = Path.of("/srv/my vms/belay");

        assertThat(Mounts.of(wanted, there).missing(vms)).contains(Path.of("/srv/my vms"));
        assertThat(Mounts.of(wanted, there).missing(Path.of("/var/lib/belay"))).isEmpty();
        assertThat(
                        Mounts.of(
                                        wanted,
                                        List.of(
                                                there.getFirst(),
                                                "/dev/sdb1 /srv/my\\040vms ext4 rw 0 0"))
                                .missing(vms))
                .isEmpty();
        assertThat(Disks.notMounted(vms, Path.of("/srv/my vms")).remedy())
                .contains("mount '/srv/my vms'");
    }

    @Test
    void eachMissingPartIsToldOnceAndHowBelayGetsIt() {
        var lacks =
                List.of(
                        new Lack("QEMU", "No system.", "Install it."),
                        new Lack("QEMU", "No img.", "Install it."),
                        new Lack("ip", "No ip.", "Install iproute2."));

        assertThat(Programs.judge(lacks, true, Optional.empty()))
                .containsExactly(
                        Finding.bad("QEMU", "No system.", "Install it."),
                        Finding.bad("ip", "No ip.", "Install iproute2."));
        assertThat(Programs.judge(lacks, false, Optional.empty()).getFirst().remedy())
                .contains("belay node --help", "Install it.");
    }

    @Test
    void whatTheRunningNodeHasIsNotMissing() {
        var lacks = List.of(new Lack("QEMU", "No system.", "Install it."));
        assertThat(Programs.judge(lacks, false, Optional.of("11.1.3")))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.GOOD);
                    assertThat(finding.fact()).contains("11.1.3");
                });
    }

    @Test
    void sickPartsAreNamed() {
        var findings =
                Parts.judge(
                        List.of(
                                new Component(Kind.DRIVE, "/dev/sda", Health.FAILED, "it fails"),
                                new Component(Kind.DRIVE, "/dev/sdb", Health.HEALTHY, ""),
                                new Component(Kind.MEMORY, "", Health.UNKNOWN, "no EDAC"),
                                new Component(Kind.PRESSURE, "io", Health.DEGRADED, "busy")));

        assertThat(findings)
                .extracting(Finding::about, Finding::verdict)
                .containsExactly(
                        tuple("drive /dev/sda", Verdict.BAD),
                        tuple("pressure io", Verdict.POOR),
                        tuple("health", Verdict.GOOD));
    }

    @Test
    void whatOthersSayStaysTextInOneLine() {
        var finding = Finding.bad("x", "a\n\tb \u001b[31m\u009b1m\u202e", "");
        assertThat(finding.fact()).isEqualTo("a b ?[31m?1m?");
    }
}
