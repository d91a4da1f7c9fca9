package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.afterOnBeta;
import static dev.belay.decision.Samples.alphaFenced;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.FencingProof;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests the decisions about a VM that runs on its only disk copy (safety rule 34). */
class OnlyCopyTest {
    private static final Vm VM =
            Vm.create(MIRROR_SPEC, DesiredState.RUNNING, Epoch.NONE)
                    .withGrantedEpoch(EPOCH_7)
                    .withUpToDateDisksOn(ALPHA);
    private static final Running RUNNING = new Running(VM, ALPHA_REPLICA);
    private static final Running MIRRORED =
            new Running(VM.withMirror(BETA_REPLICA).withUpToDateDisksOn(ALPHA), ALPHA_REPLICA);

    @ParameterizedTest
    @EnumSource(names = "LEASE", mode = EnumSource.Mode.EXCLUDE)
    void requestsWaitForMoreThanLeaseExpiry(FencingProof.Kind kind) {
        var leaseExpiry = alphaFenced(FencingProof.Kind.LEASE);
        for (var request :
                List.of(
                        new VmInput.Start(),
                        new VmInput.Stop(true),
                        new VmInput.Delete(true),
                        new VmInput.Revert(MIRROR_SPEC, MIRROR_SPEC),
                        new VmInput.ChangeSpec(
                                MIRROR_SPEC.withDisks(List.of()), Optional.empty()))) {
            for (var initial : List.of(RUNNING, afterOnBeta(RUNNING, leaseExpiry))) {
                var state = afterOnBeta(afterOnBeta(initial, request), leaseExpiry);
                assertThat(state).as("%s", request).isInstanceOf(FailingOver.class);
                assertThat(VmExplanation.of(state, Samples.ONLY_BETA_UP.view()))
                        .contains("may still be running", "confirm-off alpha");
                assertThat(ReplicaIds.current(afterOnBeta(state, alphaFenced(kind)))).isEmpty();
            }
        }
    }

    @Test
    void exemptsVmUntilItsSyncIsComplete() {
        var exemption =
                new VmAction.CheckRunningAsOnlyCopy(ALPHA_REPLICA, MIRROR_SPEC.level(), EPOCH_7);
        var syncing =
                new VmState.Syncing(
                        VM.withGrantedEpoch(EPOCH_8),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.MIRROR,
                        0);
        assertThat(VmPendingActions.pendingActions(RUNNING)).contains(exemption);
        assertThat(VmPendingActions.pendingActions(syncing)).contains(exemption);
    }

    @Test
    void neverExemptsVmWithMirrorOrBorrowedDisks() {
        var borrowing = new Running(MIRRORED.vm().withUpToDateDisksOn(BETA), ALPHA_REPLICA);
        for (var state : List.of(MIRRORED, borrowing)) {
            assertThat(VmPendingActions.pendingActions(state))
                    .noneMatch(VmAction.CheckRunningAsOnlyCopy.class::isInstance);
        }
    }

    private static boolean isFencingFutile(VmState first, VmState second) {
        var reservation = new ServerState.Reservation(EPOCH_7, 0);
        var alpha =
                new ServerState.Live(
                        new ServerState.Server(
                                ALPHA, INCARNATION_2, "boot", 8192, Optional.empty()),
                        Map.of(WEB, reservation, new VmName("db"), reservation),
                        FailureHistory.NONE,
                        Optional.empty());
        return FutileFencing.isFutile(alpha, vm -> vm.equals(WEB) ? first : second, _ -> false);
    }

    @Test
    void fencesOnlyIfAnotherVmNeedsIt() {
        var droppedMirror = VM.withUpToDateDisksOn(BETA).withTerminatingReplica(ALPHA_REPLICA);
        var mirroredOnAlpha = VM.withMirror(ALPHA_REPLICA).withUpToDateDisksOn(BETA);
        assertThat(List.of(droppedMirror, mirroredOnAlpha))
                .allMatch(vm -> isFencingFutile(RUNNING, new Running(vm, BETA_REPLICA)));
        assertThat(
                        List.of(
                                droppedMirror.withUpToDateDisksOn(BETA, GAMMA),
                                droppedMirror.withDesiredState(DesiredState.STOPPED, true),
                                mirroredOnAlpha.withUpToDateDisksOn(ALPHA)))
                .noneMatch(vm -> isFencingFutile(RUNNING, new Running(vm, BETA_REPLICA)));
        assertThat(isFencingFutile(RUNNING, MIRRORED)).isFalse();
    }

    @Test
    void powersOffOnceAllGuestsThereAreToBeKilled() {
        var stopping = (VmState.Present) afterOnBeta(RUNNING, new VmInput.Stop(true));
        assertThat(isFencingFutile(RUNNING, stopping)).isTrue();
        assertThat(isFencingFutile(stopping, stopping)).isFalse();
        assertThat(isFencingFutile(afterOnBeta(RUNNING, new VmInput.Stop(false)), stopping))
                .isTrue();
        assertThat(FutileFencing.needsPowerOff(ALPHA, List.of(stopping))).isTrue();
        assertThat(FutileFencing.needsPowerOff(ALPHA, List.of(stopping, RUNNING))).isFalse();
    }

    @Test
    void doesNotPowerOffGuestForDroppedMirror() {
        var other =
                new Running(
                        VM.withUpToDateDisksOn(BETA, GAMMA).withTerminatingReplica(ALPHA_REPLICA),
                        BETA_REPLICA);
        assertThat(FutileFencing.needsPowerOff(ALPHA, List.of(other))).isTrue();
        assertThat(FutileFencing.needsPowerOff(ALPHA, List.of(other, RUNNING))).isFalse();
    }
}
