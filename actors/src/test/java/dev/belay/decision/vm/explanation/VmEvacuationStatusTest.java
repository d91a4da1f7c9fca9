package dev.belay.decision.vm.explanation;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.EVACUATING_ALPHA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.vmInFailover;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static dev.belay.decision.server.ServerStateMachineTest.FENCED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Failover;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests the status of a VM in each state while alpha is evacuated. GoingSolo means that one member
 * of a pair is dropping its peer.
 */
class VmEvacuationStatusTest {
    private static final ReplicaId PRIMARY_ON_BETA = replicaId(EPOCH_7, BETA, INCARNATION_1);
    private static final ReplicaId SECONDARY_ON_ALPHA = replicaId(EPOCH_8, ALPHA, INCARNATION_2);

    private static List<VmEvacuationStatus> evacuationStatuses(
            ServerState.Registered server, Present... vms) {
        return VmEvacuationStatus.of(
                server,
                new ServerState.Maintenance(NOW, false),
                List.of(vms),
                EVACUATING_ALPHA.view());
    }

    static Stream<Arguments> statesOnAlpha() {
        var pairedVm = lockstepVm().withGrantedEpoch(EPOCH_8);
        var stoppedVm = vm(DesiredState.STOPPED);
        return Stream.of(
                Arguments.of(
                        new VmState.Pairing(lockstepVm(), ALPHA_REPLICA, BETA, List.of()),
                        "reserving memory on server beta for the migration"),
                Arguments.of(
                        new VmState.Syncing(
                                pairedVm, ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 0),
                        "live-migrating to server beta"),
                Arguments.of(
                        new VmState.Syncing(
                                pairedVm, PRIMARY_ON_BETA, SECONDARY_ON_ALPHA, SyncStage.DISKS, 0),
                        "stopping its secondary on this server"),
                Arguments.of(
                        new VmState.Lockstep(pairedVm, ALPHA_REPLICA, BETA_REPLICA),
                        "switching over to server beta"),
                Arguments.of(
                        new VmState.Lockstep(pairedVm, PRIMARY_ON_BETA, SECONDARY_ON_ALPHA),
                        "stopping its secondary on this server"),
                Arguments.of(
                        new VmState.GoingSolo(pairedVm, ALPHA_REPLICA, BETA_REPLICA),
                        "recovering from the loss of its other server"),
                Arguments.of(new VmState.Starting(vmThatShouldRun(), ALPHA_REPLICA), "starting up"),
                Arguments.of(
                        new VmState.Stopping(vmThatShouldRun(), ALPHA_REPLICA, false, true),
                        "shutting down to restart on another server"),
                Arguments.of(
                        new VmState.Stopping(stoppedVm, ALPHA_REPLICA, false, false),
                        "shutting down"),
                Arguments.of(
                        new VmState.BackingOff(
                                vmThatShouldRun(), ALPHA_REPLICA, Duration.ofSeconds(1)),
                        "failed, waiting to retry"),
                Arguments.of(
                        new VmState.FailingOver(vmInFailover(), ALPHA_REPLICA),
                        "failing over because this server is down"),
                Arguments.of(
                        new VmState.Stopped(stoppedVm.withTerminatingReplica(ALPHA_REPLICA)),
                        "stopping its previous instance on this server"));
    }

    @ParameterizedTest
    @MethodSource("statesOnAlpha")
    void reportsEvacuationInProgressForVmOnAlpha(Present state, String reason) {
        assertThat(evacuationStatuses(FENCED, state))
                .containsExactly(new VmEvacuationStatus(WEB, true, reason));
    }

    static Stream<Present> statesNotOnAlpha() {
        var vm = vmInFailover();
        var failingOverFromBeta =
                vmThatShouldRun()
                        .withFailover(
                                new Failover(
                                        1,
                                        "server beta is lost",
                                        BETA,
                                        Optional.empty(),
                                        NOW,
                                        Optional.empty(),
                                        List.of()));
        return Stream.of(
                new VmState.Stopped(vm(DesiredState.STOPPED)),
                new VmState.Running(vm, PRIMARY_ON_BETA),
                new VmState.Running(
                        vm.withMirror(replicaId(EPOCH_8, GAMMA, INCARNATION_1)), PRIMARY_ON_BETA),
                new VmState.FailingOver(failingOverFromBeta, PRIMARY_ON_BETA),
                new VmState.Pairing(vm, PRIMARY_ON_BETA, ALPHA, List.of()),
                new VmState.Syncing(vm, PRIMARY_ON_BETA, BETA_REPLICA, SyncStage.DISKS, 0),
                new VmState.Lockstep(vm, PRIMARY_ON_BETA, BETA_REPLICA),
                new VmState.GoingSolo(vm, PRIMARY_ON_BETA, BETA_REPLICA),
                new VmState.Stopping(vm, PRIMARY_ON_BETA, true, false),
                new VmState.Waiting(vmThatShouldRun(), List.of()),
                new VmState.Waiting(lockstepVm().withTerminatingReplica(BETA_REPLICA), List.of()));
    }

    @ParameterizedTest
    @MethodSource("statesNotOnAlpha")
    void omitsVmOnOtherServers(Present state) {
        assertThat(evacuationStatuses(FENCED, state)).isEmpty();
    }

    @Test
    void listsEachVmWithReservedMemoryOnceInNameOrder() {
        var reservation = new Reservation(EPOCH_7, MEMORY_MIB);
        var vmA = new VmName("a");
        var vmZ = new VmName("z");
        var liveServer =
                ServerStateMachineTest.liveServerWith(
                        Map.of(vmZ, reservation, WEB, reservation, vmA, reservation));

        assertThat(
                        evacuationStatuses(
                                liveServer, new VmState.Starting(vmThatShouldRun(), ALPHA_REPLICA)))
                .containsExactly(
                        new VmEvacuationStatus(vmA, true, "releasing its reserved memory"),
                        new VmEvacuationStatus(WEB, true, "starting up"),
                        new VmEvacuationStatus(vmZ, true, "releasing its reserved memory"));
    }

    @Test
    void vmSyncingToThirdServerIsNotListedAsUnprotected() {
        var refusals = List.of(new PlacementRefusal(ALPHA, RefusalReason.maintenance(ALPHA), true));
        var vm = lockstepVm().withGrantedEpoch(EPOCH_8).withPairingAttempts(0, refusals);
        var secondaryOnGamma = replicaId(EPOCH_8, GAMMA, INCARNATION_1);

        assertThat(
                        VmEvacuationStatus.unprotectedVms(
                                ALPHA, List.of(new VmState.Running(vm, PRIMARY_ON_BETA))))
                .containsExactly(WEB);
        assertThat(
                        VmEvacuationStatus.unprotectedVms(
                                ALPHA,
                                List.of(
                                        new VmState.Syncing(
                                                vm,
                                                PRIMARY_ON_BETA,
                                                secondaryOnGamma,
                                                SyncStage.DISKS,
                                                0))))
                .isEmpty();
    }
}
