package dev.belay.decision.replica;

import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.PAIR_ADDRESS;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.ServerSideInvariants;
import dev.belay.decision.SyncStage;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.replica.ReplicaCommand.Launch;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.decision.replica.ReplicaCommand.PersistEpochFloor;
import dev.belay.decision.replica.ReplicaCommand.Terminate;
import dev.belay.decision.replica.ReplicaState.Absent;
import dev.belay.decision.replica.ReplicaState.CleaningUp;
import dev.belay.decision.replica.ReplicaState.Phase;
import dev.belay.decision.replica.ReplicaState.Primary;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Starting;
import dev.belay.decision.replica.ReplicaState.Stopping;
import dev.belay.decision.replica.ReplicaState.Syncing;
import dev.belay.decision.replica.ReplicaState.Terminated;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.GuestProblem;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests how a server manages a replica, which is one VM's process on that server. {@code
 * NotifyEntity} sends a report to the actor that supervises the VM.
 *
 * <p>Each new replica has a higher epoch. The local {@code ALPHA_REPLICA} has epoch 7, and the
 * remote {@code BETA_REPLICA} has epoch 8. The <em>epoch floor</em> is the highest epoch that the
 * server has acted on. The server persists this floor, and starts only replicas with a higher
 * epoch.
 *
 * <p>A primary replica forms a pair by syncing with a secondary on another server. A replica
 * <em>goes solo</em> when it continues without its peer.
 */
class ReplicaStateMachineTest {
    private static final ReplicaId OLDER_REPLICA =
            new ReplicaId(WEB, EPOCH_6, ALPHA_REPLICA.server(), ALPHA_REPLICA.incarnation());
    private static final ReplicaId NEWER_REPLICA =
            new ReplicaId(WEB, EPOCH_8, ALPHA_REPLICA.server(), ALPHA_REPLICA.incarnation());

    private static final ReplicaId REMOTE_PRIMARY =
            new ReplicaId(WEB, EPOCH_6, GAMMA, INCARNATION_1);

    private static final Epoch EPOCH_9 = EPOCH_8.next();
    private static final VmInput.ReplicaStartFailed START_FAILED_REPORT =
            new VmInput.ReplicaStartFailed(ALPHA_REPLICA, "no image", false, true);
    private static final VmInput.ReplicaGone DIED_REPORT =
            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.DIED, "signal 9");

    private static ReplicaState stateOf(Epoch epochFloor, Phase phase) {
        return new ReplicaState(WEB, epochFloor, phase);
    }

    /**
     * Returns a context in which the lease is valid and the hypervisor's status matches the given
     * state.
     */
    private static ReplicaContext contextFor(ReplicaState state) {
        return new ReplicaContext(true, state.phase() instanceof Running, Optional.empty());
    }

    private static ReplicaInput startCommand(ReplicaId replicaId) {
        return new ReplicaInput.CommandReceived(
                new VmAction.StartReplica(replicaId, SPEC, DiskHistory.HAS_RUN));
    }

    /** Applies the inputs in order and returns the last transition. */
    private static Transition<ReplicaState, ReplicaCommand> applyInputs(
            ReplicaState initial, ReplicaInput... inputs) {
        var transition = Transition.<ReplicaState, ReplicaCommand>of(initial);
        for (var input : inputs) {
            transition =
                    ReplicaStateMachine.decide(
                            transition.state(), contextFor(transition.state()), input);
        }
        return transition;
    }

    @Test
    void persistsEpochFloorBeforeLaunch() {
        assertThat(applyInputs(stateOf(EPOCH_6, new Absent()), startCommand(ALPHA_REPLICA)))
                .isEqualTo(
                        Transition.of(
                                stateOf(EPOCH_7, new Starting(ALPHA_REPLICA, Optional.empty())),
                                new PersistEpochFloor(EPOCH_7),
                                new Launch(ALPHA_REPLICA, SPEC, DiskHistory.HAS_RUN)));
    }

    @Test
    void doesNotStartSameEpochAgainAfterNodeRestart() {
        // The node process has restarted and found no replica to reattach to.
        var transition = applyInputs(ReplicaState.of(WEB, EPOCH_7), startCommand(ALPHA_REPLICA));
        assertThat(transition.state().phase()).isEqualTo(new Absent());
        assertThat(transition.commands())
                .singleElement()
                .isInstanceOfSatisfying(
                        NotifyEntity.class,
                        notification ->
                                assertThat(notification.report())
                                        .isInstanceOf(VmInput.ReplicaGone.class));
    }

    @Test
    void reportsFailedStartOnlyAfterCleanup() {
        var starting =
                applyInputs(stateOf(EPOCH_6, new Absent()), startCommand(ALPHA_REPLICA)).state();
        var failed =
                applyInputs(
                        starting,
                        new ReplicaInput.StartFailed(ALPHA_REPLICA, "no image", false, true));
        assertThat(failed.commands()).containsExactly(new Terminate(ALPHA_REPLICA, true));
        var stuck =
                applyInputs(
                        failed.state(),
                        new ReplicaInput.StopFailed(ALPHA_REPLICA, "process is stuck"));
        assertThat(stuck.commands()).isEmpty();
        var retried = applyInputs(stuck.state(), startCommand(ALPHA_REPLICA));
        assertThat(retried.commands()).containsExactly(new Terminate(ALPHA_REPLICA, true));
        var done = applyInputs(retried.state(), new ReplicaInput.StopCompleted(ALPHA_REPLICA));
        assertThat(done.commands()).containsExactly(new NotifyEntity(START_FAILED_REPORT));
        assertThat(applyInputs(done.state(), startCommand(ALPHA_REPLICA)).commands())
                .containsExactly(new NotifyEntity(START_FAILED_REPORT));
    }

    @Test
    void doesNotStartWithoutLease() {
        var transition =
                ReplicaStateMachine.decide(
                        stateOf(EPOCH_6, new Absent()),
                        new ReplicaContext(false, false, Optional.empty()),
                        startCommand(ALPHA_REPLICA));
        assertThat(transition.commands())
                .hasSize(2)
                .first()
                .isEqualTo(new PersistEpochFloor(EPOCH_7));
        assertThat(applyInputs(transition.state(), startCommand(ALPHA_REPLICA)).commands())
                .singleElement()
                .isInstanceOfSatisfying(
                        NotifyEntity.class,
                        notification ->
                                assertThat(notification.report())
                                        .isInstanceOf(VmInput.ReplicaStartFailed.class));
    }

    @Test
    void defersStopUntilStartCompletes() {
        var starting =
                applyInputs(
                        stateOf(EPOCH_6, new Absent()),
                        startCommand(ALPHA_REPLICA),
                        new ReplicaInput.CommandReceived(
                                new VmAction.StopReplica(ALPHA_REPLICA, true)));
        assertThat(starting.commands())
                .containsExactly(new ReplicaCommand.CancelCopy(ALPHA_REPLICA));
        var started =
                applyInputs(starting.state(), new ReplicaInput.Started(ALPHA_REPLICA, 5, "pid 1"));
        assertThat(started.commands())
                .hasSize(2)
                .last()
                .isEqualTo(new Terminate(ALPHA_REPLICA, true));
        assertThat(started.state().phase()).isEqualTo(new Stopping(ALPHA_REPLICA, true, true));
    }

    @Test
    void doesNotLaunchIfStopArrivesBeforeStart() {
        var stopping =
                applyInputs(
                        stateOf(EPOCH_6, new Absent()),
                        new ReplicaInput.CommandReceived(
                                new VmAction.StopReplica(ALPHA_REPLICA, true)));
        assertThat(stopping.commands())
                .containsExactly(
                        new PersistEpochFloor(EPOCH_7), new Terminate(ALPHA_REPLICA, true));
        var done = applyInputs(stopping.state(), new ReplicaInput.StopCompleted(ALPHA_REPLICA));
        assertThat(applyInputs(done.state(), startCommand(ALPHA_REPLICA)).commands())
                .isEqualTo(done.commands())
                .noneMatch(Launch.class::isInstance);
    }

    @Test
    void doesNotReportTerminationWhenStopFails() {
        var stuck =
                applyInputs(
                        stateOf(EPOCH_7, new Running(ALPHA_REPLICA, "pid 1", Optional.empty())),
                        new ReplicaInput.CommandReceived(
                                new VmAction.StopReplica(ALPHA_REPLICA, false)),
                        new ReplicaInput.StopFailed(ALPHA_REPLICA, "process is stuck"));
        assertThat(stuck.commands()).isEmpty();
        assertThat(
                        applyInputs(
                                        stuck.state(),
                                        new ReplicaInput.CommandReceived(
                                                new VmAction.CheckRunning(
                                                        ALPHA_REPLICA, SPEC.level())))
                                .commands())
                .containsExactly(new Terminate(ALPHA_REPLICA, true));
    }

    @Test
    void keepsOnlyNewerOfTwoDiscoveredReplicas() {
        var transition =
                applyInputs(
                        ReplicaState.of(WEB, EPOCH_8),
                        new ReplicaInput.Discovered(ALPHA_REPLICA, true, "pid 1"),
                        new ReplicaInput.Discovered(NEWER_REPLICA, true, "pid 2"));
        assertThat(transition.state().phase())
                .isEqualTo(new Running(NEWER_REPLICA, "pid 2", Optional.empty()));
        assertThat(transition.commands()).contains(new Terminate(ALPHA_REPLICA, true));
    }

    @Test
    void repeatsProblemReportWhenStatusIsQueried() {
        var panicked = new VmInput.GuestPanicked(ALPHA_REPLICA);
        var transition =
                applyInputs(
                        stateOf(EPOCH_7, new Running(ALPHA_REPLICA, "pid 1", Optional.empty())),
                        new ReplicaInput.ProblemDetected(ALPHA_REPLICA, panicked),
                        new ReplicaInput.CommandReceived(
                                new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())));
        assertThat(transition.commands()).containsExactly(new NotifyEntity(panicked));
    }

    // ---- Pairs

    private static ReplicaState unpairedState() {
        return stateOf(EPOCH_7, new Running(ALPHA_REPLICA, "pid 1", Optional.empty()));
    }

    private static ReplicaInput syncCommand(ReplicaId secondary) {
        return new ReplicaInput.CommandReceived(
                new VmAction.StartSync(ALPHA_REPLICA, secondary, PAIR_ADDRESS));
    }

    @Test
    void preparesSecondaryOnlyOncePerEpoch() {
        var prepare =
                new ReplicaInput.CommandReceived(
                        new VmAction.PrepareSecondary(
                                NEWER_REPLICA,
                                REMOTE_PRIMARY,
                                PairPurpose.LOCKSTEP,
                                SPEC,
                                DiskHistory.HAS_RUN));
        var transition = applyInputs(stateOf(EPOCH_7, new Absent()), prepare);
        assertThat(transition.commands())
                .containsExactly(
                        new PersistEpochFloor(EPOCH_8),
                        new ReplicaCommand.Prepare(
                                NEWER_REPLICA,
                                REMOTE_PRIMARY,
                                PairPurpose.LOCKSTEP,
                                SPEC,
                                DiskHistory.HAS_RUN));
        var ready =
                applyInputs(
                        transition.state(),
                        new ReplicaInput.SecondaryPrepared(
                                NEWER_REPLICA, REMOTE_PRIMARY, PAIR_ADDRESS));
        assertThat(ready.commands())
                .containsExactly(
                        new NotifyEntity(new VmInput.SecondaryReady(NEWER_REPLICA, PAIR_ADDRESS)));
        assertThat(applyInputs(ready.state(), prepare).commands()).isEqualTo(ready.commands());
        assertThat(applyInputs(ReplicaState.of(WEB, EPOCH_8), prepare).commands())
                .singleElement()
                .isInstanceOf(NotifyEntity.class);
    }

    /** The state machine cannot answer from its own state, which is lost when the node restarts. */
    @Test
    void asksHypervisorWhetherSecondaryIsInLockstep() {
        for (var address : List.of(Optional.of(PAIR_ADDRESS), Optional.<PairAddress>empty())) {
            var secondary = stateOf(EPOCH_7, runningAsSecondary(address));
            var queried =
                    applyInputs(
                            secondary,
                            new ReplicaInput.CommandReceived(
                                    new VmAction.AwaitSync(ALPHA_REPLICA, REMOTE_PRIMARY)));
            assertThat(queried)
                    .isEqualTo(
                            Transition.of(
                                    secondary,
                                    new ReplicaCommand.AwaitSync(
                                            ALPHA_REPLICA, REMOTE_PRIMARY, true)));
            assertThat(
                            applyInputs(
                                            secondary,
                                            new ReplicaInput.SecondaryInSync(
                                                    ALPHA_REPLICA, REMOTE_PRIMARY))
                                    .commands())
                    .containsExactly(
                            new NotifyEntity(
                                    new VmInput.SyncConfirmed(REMOTE_PRIMARY, ALPHA_REPLICA)));
        }
    }

    @Test
    void doesNotConfirmLockstepWithUnrelatedPrimary() {
        var otherPrimary =
                new ReplicaId(WEB, EPOCH_9, REMOTE_PRIMARY.server(), REMOTE_PRIMARY.incarnation());
        for (var state :
                List.of(unpairedState(), stateOf(EPOCH_7, runningAsSecondary(Optional.empty())))) {
            for (var input :
                    List.of(
                            new ReplicaInput.CommandReceived(
                                    new VmAction.AwaitSync(ALPHA_REPLICA, otherPrimary)),
                            new ReplicaInput.SecondaryInSync(ALPHA_REPLICA, otherPrimary))) {
                assertThat(applyInputs(state, input)).isEqualTo(Transition.of(state));
            }
        }
    }

    private static Running runningAsSecondary(Optional<PairAddress> address) {
        return new Running(
                ALPHA_REPLICA,
                "pid 1",
                Optional.empty(),
                new ReplicaState.Secondary(REMOTE_PRIMARY, address));
    }

    @Test
    void persistsEpochFloorBeforeSync() {
        assertThat(applyInputs(unpairedState(), syncCommand(BETA_REPLICA)))
                .isEqualTo(
                        Transition.of(
                                stateOf(
                                        EPOCH_8,
                                        new Running(
                                                ALPHA_REPLICA,
                                                "pid 1",
                                                Optional.empty(),
                                                new Syncing(BETA_REPLICA, true))),
                                new PersistEpochFloor(EPOCH_8),
                                new ReplicaCommand.Sync(
                                        ALPHA_REPLICA, BETA_REPLICA, PAIR_ADDRESS)));
    }

    @Test
    void doesNotRestartFailedSync() {
        var finished =
                applyInputs(
                        unpairedState(),
                        syncCommand(BETA_REPLICA),
                        new ReplicaInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "no route", true));
        assertThat(finished.commands())
                .containsExactly(
                        new NotifyEntity(
                                new VmInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "no route")));
        assertThat(applyInputs(finished.state(), syncCommand(BETA_REPLICA)).commands())
                .singleElement()
                .isInstanceOfSatisfying(
                        NotifyEntity.class,
                        notification ->
                                assertThat(notification.report())
                                        .isInstanceOf(VmInput.SyncFailed.class));
    }

    /**
     * After a failed sync, the guest may stay paused until the primary goes solo. The {@code
     * PeerLost} report triggers that step, so the report is repeated until the primary has gone
     * solo.
     */
    @Test
    void keepsReportingLostPeerWhenFailedSyncCannotBeRolledBack() {
        var syncFailed =
                new ReplicaInput.SyncFailed(
                        ALPHA_REPLICA, BETA_REPLICA, "QEMU is not responding", false);
        var stuck = applyInputs(unpairedState(), syncCommand(BETA_REPLICA), syncFailed);
        var peerLostReport =
                new NotifyEntity(
                        new VmInput.PeerLost(
                                ALPHA_REPLICA, BETA_REPLICA, "QEMU is not responding"));
        assertThat(stuck.commands()).containsExactly(peerLostReport);
        var queried =
                applyInputs(
                        stuck.state(),
                        new ReplicaInput.CommandReceived(
                                new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())));
        assertThat(queried.commands()).containsExactly(peerLostReport);
        var solo =
                applyInputs(
                        queried.state(),
                        new ReplicaInput.CommandReceived(
                                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)));
        assertThat(solo.commands())
                .containsExactly(new ReplicaCommand.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
        var finished =
                applyInputs(
                        solo.state(),
                        new ReplicaInput.WentSolo(ALPHA_REPLICA, BETA_REPLICA, List.of()));
        assertThat(finished.commands())
                .containsExactly(
                        new NotifyEntity(
                                new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of())));
        assertThat(
                        applyInputs(
                                        finished.state(),
                                        new ReplicaInput.CommandReceived(
                                                new VmAction.CheckRunning(
                                                        ALPHA_REPLICA, SPEC.level())))
                                .commands())
                .isEmpty();
    }

    /** The sync command was delayed and arrives after the pair has been abandoned. */
    @Test
    void doesNotSyncWithAbandonedSecondary() {
        var transition =
                applyInputs(
                        unpairedState(),
                        new ReplicaInput.CommandReceived(
                                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)),
                        syncCommand(BETA_REPLICA));
        assertThat(transition.commands()).noneMatch(ReplicaCommand.Sync.class::isInstance);
        assertThat(transition.state().epochFloor()).isEqualTo(EPOCH_8);
    }

    @Test
    void staleGoSoloCommandDoesNotDissolveNewPair() {
        var newSecondary =
                new ReplicaId(WEB, EPOCH_9, BETA_REPLICA.server(), BETA_REPLICA.incarnation());
        var transition =
                applyInputs(
                        unpairedState(),
                        syncCommand(newSecondary),
                        new ReplicaInput.SyncCompleted(ALPHA_REPLICA, newSecondary, List.of()),
                        new ReplicaInput.CommandReceived(
                                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)));
        assertThat(transition.commands())
                .containsExactly(
                        new NotifyEntity(
                                new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of())));
        assertThat(((Running) transition.state().phase()).role())
                .isEqualTo(new Primary(newSecondary));
    }

    @Test
    void killsReplicaThatRepeatedlyFailsToGoSolo() {
        var transition =
                applyInputs(
                        unpairedState(),
                        syncCommand(BETA_REPLICA),
                        new ReplicaInput.SyncCompleted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
        for (int attempt = 0; attempt < ReplicaPairing.MAX_ROLE_CHANGE_ATTEMPTS; attempt++) {
            transition =
                    applyInputs(
                            transition.state(),
                            new ReplicaInput.CommandReceived(
                                    new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)));
            assertThat(transition.commands())
                    .containsExactly(new ReplicaCommand.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
            transition =
                    applyInputs(
                            transition.state(),
                            new ReplicaInput.GoSoloFailed(
                                    ALPHA_REPLICA, BETA_REPLICA, "no response"));
        }
        assertThat(
                        applyInputs(
                                        transition.state(),
                                        new ReplicaInput.CommandReceived(
                                                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)))
                                .commands())
                .containsExactly(new Terminate(ALPHA_REPLICA, true));
    }

    @Test
    void roleChangeIsNotRetriedWithoutLease() {
        int attempts = ReplicaPairing.MAX_ROLE_CHANGE_ATTEMPTS;
        assertKillsOnlyWithLease(
                new ReplicaState.GoingSolo(BETA_REPLICA, attempts, false),
                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
        assertKillsOnlyWithLease(
                new ReplicaState.BorrowingDisks(BETA_REPLICA, attempts, false),
                new VmAction.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA));
    }

    private static void assertKillsOnlyWithLease(
            ReplicaState.PairRole role, VmAction.ReplicaCommand command) {
        var state = stateOf(EPOCH_7, runningWithLostPeer(role));
        var input = new ReplicaInput.CommandReceived(command);
        var noLease = new ReplicaContext(false, true, Optional.empty());
        assertThat(ReplicaStateMachine.decide(state, noLease, input).commands()).isEmpty();
        assertThat(ReplicaStateMachine.decide(state, contextFor(state), input).commands())
                .contains(new Terminate(ALPHA_REPLICA, true));
    }

    @Test
    void peerLossDoesNotHideEarlierDiskFailure() {
        var diskFailed = new VmInput.DiskFailed(ALPHA_REPLICA, "root", "I/O error");
        var peerLost = new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "no heartbeat");
        var transition =
                applyInputs(
                        unpairedState(),
                        syncCommand(BETA_REPLICA),
                        new ReplicaInput.SyncCompleted(ALPHA_REPLICA, BETA_REPLICA, List.of()),
                        new ReplicaInput.ProblemDetected(ALPHA_REPLICA, diskFailed),
                        new ReplicaInput.ProblemDetected(ALPHA_REPLICA, peerLost));
        assertThat(transition.commands()).containsExactly(new NotifyEntity(peerLost));
        var solo =
                applyInputs(
                        transition.state(),
                        new ReplicaInput.CommandReceived(
                                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA)),
                        new ReplicaInput.WentSolo(ALPHA_REPLICA, BETA_REPLICA, List.of()),
                        new ReplicaInput.CommandReceived(
                                new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())));
        assertThat(solo.commands()).containsExactly(new NotifyEntity(diskFailed));
    }

    /**
     * Repeating the sync command is safe, because the hypervisor still has the sync's progress
     * after the node restarts.
     */
    @Test
    void resumesSyncAfterNodeRestart() {
        var transition =
                applyInputs(
                        ReplicaState.of(WEB, EPOCH_8),
                        new ReplicaInput.Discovered(
                                ALPHA_REPLICA, true, "pid 1", new Syncing(BETA_REPLICA, false)),
                        syncCommand(BETA_REPLICA));
        assertThat(transition.commands())
                .containsExactly(
                        new ReplicaCommand.Sync(ALPHA_REPLICA, BETA_REPLICA, PAIR_ADDRESS));
    }

    // ---- Every state with every input

    private static Phase runningWithLostPeer(ReplicaState.PairRole role) {
        return new Running(
                ALPHA_REPLICA,
                "pid 1",
                Optional.of(new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "no heartbeat")),
                role);
    }

    static Stream<ReplicaState> states() {
        var stop = new VmAction.StopReplica(ALPHA_REPLICA, true);
        var phases =
                List.of(
                        new Starting(ALPHA_REPLICA, Optional.empty()),
                        new Starting(ALPHA_REPLICA, Optional.of(stop)),
                        new Running(ALPHA_REPLICA, "pid 1", Optional.empty()),
                        new Running(
                                ALPHA_REPLICA,
                                "pid 1",
                                Optional.of(new VmInput.GuestPanicked(ALPHA_REPLICA))),
                        runningWithLostPeer(new Syncing(BETA_REPLICA, true)),
                        runningWithLostPeer(new Syncing(BETA_REPLICA, false)),
                        runningWithLostPeer(new Primary(BETA_REPLICA)),
                        runningWithLostPeer(
                                new ReplicaState.Secondary(REMOTE_PRIMARY, Optional.empty())),
                        runningWithLostPeer(
                                new ReplicaState.Secondary(
                                        REMOTE_PRIMARY, Optional.of(PAIR_ADDRESS))),
                        runningWithLostPeer(new ReplicaState.GoingSolo(BETA_REPLICA, 1, true)),
                        runningWithLostPeer(new ReplicaState.GoingSolo(BETA_REPLICA, 1, false)),
                        runningWithLostPeer(
                                new ReplicaState.GoingSolo(
                                        BETA_REPLICA,
                                        ReplicaPairing.MAX_ROLE_CHANGE_ATTEMPTS,
                                        false)),
                        new Stopping(ALPHA_REPLICA, true, true),
                        new Stopping(ALPHA_REPLICA, false, true),
                        new Stopping(ALPHA_REPLICA, true, false),
                        new CleaningUp(ALPHA_REPLICA, START_FAILED_REPORT, true),
                        new CleaningUp(ALPHA_REPLICA, START_FAILED_REPORT, false),
                        new Terminated(ALPHA_REPLICA, DIED_REPORT),
                        new Terminated(ALPHA_REPLICA, START_FAILED_REPORT));
        var states = new ArrayList<ReplicaState>();
        for (var epochFloor : List.of(Epoch.NONE, EPOCH_6, EPOCH_7, EPOCH_8)) {
            states.add(stateOf(epochFloor, new Absent()));
        }
        phases.forEach(phase -> states.add(stateOf(EPOCH_7, phase)));
        phases.forEach(phase -> states.add(stateOf(EPOCH_8, phase)));
        // A replica that was discovered without a persisted epoch floor.
        states.add(stateOf(Epoch.NONE, new Running(ALPHA_REPLICA, "pid 1", Optional.empty())));
        return states.stream();
    }

    static List<ReplicaInput> inputs() {
        var inputs = new ArrayList<ReplicaInput>();
        for (var replicaId : List.of(OLDER_REPLICA, ALPHA_REPLICA, NEWER_REPLICA)) {
            for (boolean flag : List.of(true, false)) {
                inputs.add(
                        new ReplicaInput.CommandReceived(
                                new VmAction.StopReplica(replicaId, flag)));
                inputs.add(new ReplicaInput.Discovered(replicaId, flag, "found"));
                inputs.add(new ReplicaInput.StartFailed(replicaId, "test failure", flag, !flag));
            }
            for (var peer : List.of(REMOTE_PRIMARY, BETA_REPLICA)) {
                inputs.add(
                        new ReplicaInput.CommandReceived(
                                new VmAction.PrepareSecondary(
                                        replicaId,
                                        peer,
                                        PairPurpose.LOCKSTEP,
                                        SPEC,
                                        DiskHistory.HAS_RUN)));
                inputs.add(new ReplicaInput.SecondaryPrepared(replicaId, peer, PAIR_ADDRESS));
                inputs.add(
                        new ReplicaInput.CommandReceived(new VmAction.AwaitSync(replicaId, peer)));
                inputs.add(new ReplicaInput.SecondaryInSync(replicaId, peer));
                inputs.add(
                        new ReplicaInput.CommandReceived(
                                new VmAction.StartSync(replicaId, peer, PAIR_ADDRESS)));
                inputs.add(new ReplicaInput.SyncProgressed(replicaId, peer, SyncStage.DISKS, 50));
                inputs.add(new ReplicaInput.SyncCompleted(replicaId, peer, List.of()));
                inputs.add(new ReplicaInput.SyncFailed(replicaId, peer, "test failure", true));
                inputs.add(new ReplicaInput.SyncFailed(replicaId, peer, "test failure", false));
                inputs.add(new ReplicaInput.CommandReceived(new VmAction.GoSolo(replicaId, peer)));
                inputs.add(
                        new ReplicaInput.CommandReceived(
                                new VmAction.BorrowDisks(replicaId, peer)));
                inputs.add(
                        new ReplicaInput.CommandReceived(
                                new VmAction.ForceCheckpoint(replicaId, peer, true)));
                inputs.add(new ReplicaInput.WentSolo(replicaId, peer, List.of()));
                inputs.add(new ReplicaInput.GoSoloFailed(replicaId, peer, "test failure"));
                inputs.add(
                        new ReplicaInput.ProblemDetected(
                                replicaId, new VmInput.PeerLost(replicaId, peer, "no heartbeat")));
                inputs.add(
                        new ReplicaInput.Discovered(
                                replicaId, true, "found", new Syncing(peer, false)));
            }
            inputs.add(startCommand(replicaId));
            inputs.add(
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(replicaId, SPEC.level())));
            inputs.add(new ReplicaInput.CommandReceived(new VmAction.CheckGuestHealth(replicaId)));
            inputs.add(new ReplicaInput.Started(replicaId, 5, "pid 1"));
            inputs.add(new ReplicaInput.StartedAndExited(replicaId, "exit 1"));
            inputs.add(new ReplicaInput.StopCompleted(replicaId));
            inputs.add(new ReplicaInput.StopFailed(replicaId, "process is stuck"));
            for (var cause : Cause.values()) {
                inputs.add(new ReplicaInput.Exited(replicaId, cause, "gone"));
            }
            inputs.add(
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.GuestPanicked(replicaId)));
        }
        return inputs;
    }

    @ParameterizedTest
    @MethodSource("states")
    void invariantsHoldForEveryStateAndInput(ReplicaState state) {
        for (boolean hasLease : List.of(true, false)) {
            for (boolean isRunning : List.of(true, false)) {
                var context =
                        new ReplicaContext(
                                hasLease, isRunning, Optional.of(GuestProblem.of("kernel panic")));
                for (var input : inputs()) {
                    ServerSideInvariants.checkReplicaTransition(
                            state,
                            context,
                            input,
                            ReplicaStateMachine.decide(state, context, input));
                }
            }
        }
    }
}
