package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.afterOnBeta;
import static dev.belay.decision.Samples.alphaFenced;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.FencingProof;
import dev.belay.decision.Samples;
import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.CompleteDiskCopies;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.decision.vm.placement.SharedDiskAssessment;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the decisions about shared storage that cannot reject late writes (safety rule 21). */
class LateWritesTest {
    private static final SharedDiskStatus NO_LOCKS =
            new SharedDiskStatus(
                    Optional.of("The mount has nolock."), List.of(BETA), Duration.ZERO);
    private static final VmState.Running ON_FILE = runningOn("/srv/web.raw");
    private static final VmState.Running ON_DEVICE = runningOn("/dev/vg/web");
    private static final VmState.Running UNSAFE =
            (VmState.Running)
                    afterOnBeta(ON_FILE, new VmInput.ReportSharedDisks(ALPHA_REPLICA, NO_LOCKS));

    private static VmState.Running runningOn(String path) {
        var disk = new DiskSpec("root", DiskKind.SHARED, Optional.of(path), "raw", 0);
        var vm = Vm.create(Samples.SPEC.withDisks(List.of(disk)), DesiredState.RUNNING, Epoch.NONE);
        return new VmState.Running(vm.withGrantedEpoch(EPOCH_7), ALPHA_REPLICA);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"/srv/web.raw", "/dev/shm/web.raw", "rbd:vms/web", "lun:3600a0b8000000001"})
    void leaseExpirySufficesIfStorageExcludesWriters(String path) {
        assertThat(afterOnBeta(runningOn(path), alphaFenced(FencingProof.Kind.LEASE)))
                .isInstanceOf(VmState.Placing.class);
        assertThat(FutileFencing.needsPowerOff(ALPHA, List.of(runningOn(path)))).isFalse();
    }

    @ParameterizedTest
    @EnumSource(names = "LEASE", mode = EnumSource.Mode.EXCLUDE)
    void failoverWaitsForMoreThanLeaseExpiry(FencingProof.Kind kind) {
        for (var running : List.of(ON_DEVICE, UNSAFE)) {
            var waiting =
                    (VmState.Present)
                            afterOnBeta(
                                    afterOnBeta(running, alphaFenced(FencingProof.Kind.LEASE)),
                                    alphaFenced(FencingProof.Kind.LEASE));

            assertThat(waiting).isInstanceOf(VmState.FailingOver.class);
            assertThat(VmExplanation.of(waiting, Samples.ONLY_BETA_UP.view()))
                    .contains("confirm-off alpha");
            assertThat(FutileFencing.needsPowerOff(ALPHA, List.of(waiting))).isTrue();
            assertThat(FutileFencing.needsPowerOff(BETA, List.of(waiting))).isFalse();
            assertThat(afterOnBeta(waiting, alphaFenced(kind))).isInstanceOf(VmState.Placing.class);
        }
    }

    @Test
    void vmOnUnsafeStorageRunsButIsNotProtected() {
        var view = Samples.BOTH_SERVERS_UP.view();

        assertThat(VmExplanation.protection(ON_FILE, view))
                .isEqualTo(VmExplanation.Protection.PROTECTED);
        assertThat(VmExplanation.protection(UNSAFE, view))
                .isEqualTo(VmExplanation.Protection.DEGRADED);
        assertThat(VmExplanation.of(UNSAFE, view))
                .contains("Running on server alpha", "The mount has nolock.");
    }

    @Test
    void onlyReplicaInServiceClearsHazard() {
        var allClear = new VmInput.ReportSharedDisks(ALPHA_REPLICA, SharedDiskStatus.SAFE);
        var waiting = afterOnBeta(UNSAFE, alphaFenced(FencingProof.Kind.LEASE));

        assertThat(afterOnBeta(waiting, allClear)).isEqualTo(waiting);
        assertThat(
                        afterOnBeta(
                                UNSAFE,
                                new VmInput.ReportSharedDisks(BETA_REPLICA, SharedDiskStatus.SAFE)))
                .isEqualTo(UNSAFE);
        assertThat(afterOnBeta(UNSAFE, allClear)).isEqualTo(ON_FILE);
    }

    private static SharedDiskReport report(int leaseSeconds, String... lockedPaths) {
        return new SharedDiskReport(
                List.of(), List.of(), List.of(lockedPaths), Duration.ofSeconds(leaseSeconds), true);
    }

    @Test
    void lockThatTwoServersGetIsHazard() {
        var shared =
                new SharedDiskAssessment(Map.of(ALPHA, report(10, "/a"), BETA, report(90, "/b")));
        var unshared =
                new SharedDiskAssessment(Map.of(ALPHA, report(0, "/a"), BETA, report(0, "/a")));

        assertThat(shared.statusOf(ON_FILE.vm(), List.of(ALPHA, BETA), false))
                .isEqualTo(
                        new SharedDiskStatus(Optional.empty(), List.of(), Duration.ofSeconds(90)));
        assertThat(unshared.hazard().orElseThrow()).contains("alpha and beta locked /a");
        assertThat(unshared.statusOf(ON_FILE.vm(), List.of(ALPHA, BETA), false).unsafeServers())
                .containsExactly(ALPHA, BETA);
    }

    @Test
    void newDiskIsRefusedUnlessServerHasCheckedIt() {
        var incomplete =
                new SharedDiskReport(List.of(), List.of(), List.of(), Duration.ZERO, false);

        for (var reports :
                List.of(Map.<ServerName, SharedDiskReport>of(), Map.of(ALPHA, incomplete))) {
            var assessment = new SharedDiskAssessment(reports);
            assertThat(assessment.refusal(Optional.empty(), true).orElseThrow())
                    .contains("No server could check it");
            assertThat(assessment.refusal(Optional.empty(), false)).isEmpty();
        }
        assertThat(
                        new SharedDiskAssessment(Map.of(ALPHA, incomplete, BETA, report(0)))
                                .refusal(Optional.empty(), true))
                .isEmpty();
    }

    @Test
    void newDeviceIsRefusedWhileServerIsSilent() {
        var assessment = new SharedDiskAssessment(Map.of(ALPHA, report(0)));

        assertThat(assessment.deviceRefusal(List.of(ALPHA))).isEmpty();
        assertThat(assessment.deviceRefusal(List.of(ALPHA, BETA)).orElseThrow())
                .contains("no answer from beta");
        assertThat(new SharedDiskAssessment(Map.of()).deviceRefusal(List.of()).orElseThrow())
                .contains("No server could check it");
    }

    @Test
    void vmOnUnsafeStorageMayGetUnsafeDiskButNotOneInUse() {
        var unsafe =
                new SharedDiskAssessment(Map.of(ALPHA, report(0, "/a"), BETA, report(0, "/a")));
        var inUse =
                new SharedDiskReport(
                        List.of("It is in use."), List.of(), List.of(), Duration.ZERO, true);

        assertThat(unsafe.refusal(Optional.of(ON_FILE.vm()), true)).isPresent();
        assertThat(unsafe.refusal(Optional.of(UNSAFE.vm()), true)).isEmpty();
        assertThat(
                        new SharedDiskAssessment(Map.of(ALPHA, report(0), BETA, inUse))
                                .refusal(Optional.of(UNSAFE.vm()), true))
                .contains("On beta: It is in use.");
    }

    @Test
    void hazardStaysWhileServerIsSilent() {
        var onlyAlpha = new SharedDiskAssessment(Map.of(ALPHA, report(0, "/a")));

        assertThat(onlyAlpha.statusOf(UNSAFE.vm(), List.of(ALPHA, BETA), false))
                .isEqualTo(NO_LOCKS);
        assertThat(onlyAlpha.statusOf(UNSAFE.vm(), List.of(ALPHA), false))
                .isEqualTo(SharedDiskStatus.SAFE);
    }

    @Test
    void hazardEndsOnlyWhenItsServerPassesWithAnother() {
        var servers = List.of(ALPHA, BETA, new ServerName("silent"));
        var unmounted = new SharedDiskReport(List.of(), List.of(), List.of(), Duration.ZERO, false);

        for (var reports :
                List.of(
                        Map.of(ALPHA, report(0, "/a"), BETA, unmounted),
                        Map.of(BETA, report(0, "/a")))) {
            assertThat(new SharedDiskAssessment(reports).statusOf(UNSAFE.vm(), servers, false))
                    .isEqualTo(NO_LOCKS);
        }
        assertThat(
                        new SharedDiskAssessment(Map.of(ALPHA, report(0, "/a"), BETA, report(0)))
                                .statusOf(UNSAFE.vm(), servers, false))
                .isEqualTo(SharedDiskStatus.SAFE);
    }

    @Test
    void stoppedVmIsNotBackedUpByServerWithUnsafeMount() {
        assertThat(
                        CompleteDiskCopies.of(
                                new VmState.Stopped(UNSAFE.vm()), Samples.BOTH_SERVERS_UP.view()))
                .extracting(BackupJob.Disks::server)
                .containsExactly(ALPHA);
    }

    @Test
    void blockDeviceIsProtectedOnlyWithFenceAgent() {
        var assessment = new SharedDiskAssessment(Map.of(ALPHA, report(0)));

        assertThat(
                        assessment
                                .statusOf(ON_DEVICE.vm(), List.of(ALPHA), false)
                                .hazard()
                                .orElseThrow())
                .contains("no fence agent");
        assertThat(assessment.statusOf(ON_DEVICE.vm(), List.of(ALPHA), true))
                .isEqualTo(SharedDiskStatus.SAFE);
    }
}
