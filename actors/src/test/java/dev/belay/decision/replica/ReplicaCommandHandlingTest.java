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
import dev.belay.decision.SyncStage;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.replica.ReplicaCommand.GoSolo;
import dev.belay.decision.replica.ReplicaCommand.Launch;
import dev.belay.decision.replica.ReplicaCommand.NotifyEntity;
import dev.belay.decision.replica.ReplicaCommand.PersistEpochFloor;
import dev.belay.decision.replica.ReplicaCommand.Terminate;
import dev.belay.decision.replica.ReplicaState.Absent;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import dev.belay.decision.replica.ReplicaState.Alone;
import dev.belay.decision.replica.ReplicaState.CleaningUp;
import dev.belay.decision.replica.ReplicaState.GoingSolo;
import dev.belay.decision.replica.ReplicaState.PairRole;
import dev.belay.decision.replica.ReplicaState.Phase;
import dev.belay.decision.replica.ReplicaState.Primary;
import dev.belay.decision.replica.ReplicaState.Running;
import dev.belay.decision.replica.ReplicaState.Secondary;
import dev.belay.decision.replica.ReplicaState.Starting;
import dev.belay.decision.replica.ReplicaState.Stopping;
import dev.belay.decision.replica.ReplicaState.Syncing;
import dev.belay.decision.replica.ReplicaState.Terminated;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests how a replica (one VM's process on a server) handles each command in each phase. Each new
 * replica of a VM gets a higher epoch; {@code ALPHA_REPLICA} has epoch 7. A server stores an epoch
 * floor for each VM, and starts only replicas with a higher epoch. Going solo means continuing
 * without the replica on the other server (the peer). {@code NotifyEntity} reports to the VM's
 * supervisor.
 */
class ReplicaCommandHandlingTest {
    private static final ReplicaId OLDER_REPLICA = replicaIdWithEpoch(EPOCH_6);
    private static final ReplicaId NEWER_REPLICA = replicaIdWithEpoch(EPOCH_8);
    private static final ReplicaId REMOTE_PRIMARY =
            new ReplicaId(WEB, EPOCH_6, GAMMA, INCARNATION_1);
    private static final ReplicaId OLDER_PEER =
            new ReplicaId(WEB, EPOCH_6, BETA_REPLICA.server(), INCARNATION_1);
    private static final ReplicaId NEWER_PEER =
            new ReplicaId(WEB, EPOCH_8.next(), BETA_REPLICA.server(), INCARNATION_1);
    private static final VmInput.ReplicaStartFailed START_FAILED_REPORT =
            new VmInput.ReplicaStartFailed(ALPHA_REPLICA, "no image", false, true);
    private static final VmInput DIED_REPORT =
            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.DIED, "signal 9");
    private static final Phase RUNNING = new Running(ALPHA_REPLICA, "pid 1", Optional.empty());
    private static final Phase STARTING = new Starting(ALPHA_REPLICA, Optional.empty());
    private static final Phase TERMINATED = new Terminated(ALPHA_REPLICA, DIED_REPORT);
    private static final Terminate KILL = new Terminate(ALPHA_REPLICA, true);

    private static ReplicaId replicaIdWithEpoch(Epoch epoch) {
        return new ReplicaId(WEB, epoch, ALPHA_REPLICA.server(), ALPHA_REPLICA.incarnation());
    }

    private static ReplicaState state(Phase phase) {
        return new ReplicaState(WEB, EPOCH_7, phase);
    }

    private static Phase stopping(boolean kill, boolean inProgress) {
        return new Stopping(ALPHA_REPLICA, kill, inProgress);
    }

    private static Phase cleaningUp(boolean inProgress) {
        return new CleaningUp(ALPHA_REPLICA, START_FAILED_REPORT, inProgress);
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

    private static Transition<ReplicaState, ReplicaCommand> decide(
            Phase phase, ReplicaInput input) {
        return decide(state(phase), input);
    }

    private static Transition<ReplicaState, ReplicaCommand> decide(
            ReplicaState state, ReplicaInput input) {
        return ReplicaStateMachine.decide(state, contextFor(state), input);
    }

    private static void assertIgnored(Phase phase, ReplicaInput input) {
        assertThat(decide(phase, input)).isEqualTo(Transition.of(state(phase)));
    }

    private static void assertCommands(
            Phase phase, ReplicaInput input, ReplicaCommand... commands) {
        assertThat(decide(phase, input).commands())
                .as("%s on %s", input, phase)
                .containsExactly(commands);
    }

    private static NotifyEntity terminationReport(ReplicaId replicaId, Cause cause, String detail) {
        return new NotifyEntity(new VmInput.ReplicaGone(replicaId, cause, detail));
    }

    @Nested
    class OnStart {
        @Test
        void confirmsRunningReplicaAndIgnoresOlderEpoch() {
            var started = new VmInput.ReplicaStarted(ALPHA_REPLICA, "pid 1", List.of());
            assertCommands(RUNNING, startCommand(ALPHA_REPLICA), new NotifyEntity(started));
            assertIgnored(RUNNING, startCommand(OLDER_REPLICA));
        }

        @Test
        void refusesEpochThatWasAlreadyStarted() {
            var detail = "this epoch was already started and stopped on this server";
            assertCommands(
                    TERMINATED,
                    startCommand(OLDER_REPLICA),
                    terminationReport(OLDER_REPLICA, Cause.STOPPED, detail));
            assertCommands(
                    new Absent(),
                    startCommand(ALPHA_REPLICA),
                    terminationReport(ALPHA_REPLICA, Cause.STOPPED, detail));
        }

        @Test
        void startsNewerEpochOnlyWhenNoOperationIsInProgress() {
            assertIgnored(stopping(true, true), startCommand(NEWER_REPLICA));
            assertIgnored(cleaningUp(true), startCommand(NEWER_REPLICA));
            assertIgnored(STARTING, startCommand(NEWER_REPLICA));
            for (var idlePhase :
                    List.of(stopping(true, false), cleaningUp(false), RUNNING, TERMINATED)) {
                assertCommands(
                        idlePhase,
                        startCommand(NEWER_REPLICA),
                        new PersistEpochFloor(EPOCH_8),
                        new Launch(NEWER_REPLICA, SPEC, DiskHistory.HAS_RUN));
            }
        }

        @Test
        void retriesFailedStopInsteadOfStarting() {
            assertCommands(stopping(false, false), startCommand(ALPHA_REPLICA), KILL);
            assertCommands(stopping(false, false), startCommand(OLDER_REPLICA), KILL);
            assertIgnored(stopping(false, true), startCommand(ALPHA_REPLICA));
            assertIgnored(cleaningUp(false), startCommand(OLDER_REPLICA));
        }
    }

    @Nested
    class OnStop {
        private final ReplicaInput forcedStop =
                new ReplicaInput.CommandReceived(new VmAction.StopReplica(ALPHA_REPLICA, true));
        private final ReplicaInput gracefulStop =
                new ReplicaInput.CommandReceived(new VmAction.StopReplica(ALPHA_REPLICA, false));

        @Test
        void ignoresDuplicateStopButEscalatesGracefulStopToKill() {
            assertIgnored(stopping(true, true), gracefulStop);
            assertIgnored(stopping(true, true), forcedStop);
            assertIgnored(stopping(false, true), gracefulStop);
            assertCommands(stopping(false, true), forcedStop, KILL);
            assertCommands(stopping(true, false), forcedStop, KILL);
        }

        @Test
        void keepsStartFailureReportDuringCleanup() {
            assertIgnored(cleaningUp(true), forcedStop);
            assertThat(decide(cleaningUp(false), forcedStop))
                    .isEqualTo(Transition.of(state(cleaningUp(true)), KILL));
            assertThat(
                            decide(
                                    cleaningUp(false),
                                    new ReplicaInput.CommandReceived(
                                            new VmAction.StopReplica(OLDER_REPLICA, true))))
                    .isEqualTo(Transition.of(state(cleaningUp(true)), KILL));
        }

        @Test
        void raisesEpochFloorWhileOlderEpochIsBeingCleanedUp() {
            var stopNewer =
                    new ReplicaInput.CommandReceived(new VmAction.StopReplica(NEWER_REPLICA, true));
            assertThat(decide(cleaningUp(true), stopNewer))
                    .isEqualTo(
                            Transition.of(
                                    new ReplicaState(WEB, EPOCH_8, cleaningUp(true)),
                                    new PersistEpochFloor(EPOCH_8)));
            assertCommands(
                    cleaningUp(false),
                    stopNewer,
                    new PersistEpochFloor(EPOCH_8),
                    new Terminate(NEWER_REPLICA, true));
        }
    }

    @Nested
    class OnExit {
        @Test
        void reportsCompletedStopOfOlderEpochInEveryPhase() {
            for (var phase :
                    List.of(
                            new Absent(),
                            STARTING,
                            RUNNING,
                            stopping(true, true),
                            cleaningUp(true),
                            TERMINATED)) {
                assertThat(decide(phase, new ReplicaInput.StopCompleted(OLDER_REPLICA)))
                        .isEqualTo(
                                Transition.of(
                                        state(phase),
                                        terminationReport(
                                                OLDER_REPLICA,
                                                Cause.STOPPED,
                                                "stopped on request")));
            }
        }

        @Test
        void ignoresCompletedStopAboveEpochFloor() {
            var stopCompleted = new ReplicaInput.StopCompleted(NEWER_REPLICA);
            for (var phase : List.of(new Absent(), STARTING, RUNNING, TERMINATED)) {
                assertIgnored(phase, stopCompleted);
            }
        }

        @Test
        void ignoresExitUnlessEpochIsCurrent() {
            var died = new ReplicaInput.Exited(ALPHA_REPLICA, Cause.DIED, "signal 9");
            assertThat(decide(RUNNING, died))
                    .isEqualTo(Transition.of(state(TERMINATED), new NotifyEntity(DIED_REPORT)));
            assertIgnored(RUNNING, new ReplicaInput.Exited(OLDER_REPLICA, Cause.DIED, "signal 9"));
            var earlyExit = new ReplicaInput.StartedAndExited(ALPHA_REPLICA, "signal 9");
            assertThat(decide(STARTING, earlyExit))
                    .isEqualTo(Transition.of(state(TERMINATED), new NotifyEntity(DIED_REPORT)));
            assertIgnored(STARTING, new ReplicaInput.StartedAndExited(OLDER_REPLICA, "signal 9"));
        }
    }

    @Nested
    class OnCheckRunning {
        private static final String NOT_FOUND_MESSAGE = "process not found on the server";

        @Test
        void reportsHowReplicaTerminated() {
            assertCommands(
                    TERMINATED,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())),
                    new NotifyEntity(DIED_REPORT));
            assertCommands(
                    TERMINATED,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(OLDER_REPLICA, SPEC.level())),
                    terminationReport(OLDER_REPLICA, Cause.DIED, NOT_FOUND_MESSAGE));
        }

        @Test
        void raisesEpochFloorBeforeReportingNewerEpochAsMissing() {
            for (var phase : List.of(STARTING, TERMINATED, new Absent())) {
                assertCommands(
                        phase,
                        new ReplicaInput.CommandReceived(
                                new VmAction.CheckRunning(NEWER_REPLICA, SPEC.level())),
                        new PersistEpochFloor(EPOCH_8),
                        terminationReport(NEWER_REPLICA, Cause.DIED, NOT_FOUND_MESSAGE));
            }
        }

        @Test
        void doesNotReplyWhileStarting() {
            assertIgnored(
                    STARTING,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(OLDER_REPLICA, SPEC.level())));
            assertIgnored(
                    STARTING,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())));
        }

        /**
         * Once lockstep is recorded, the peer may extend this replica's watchdog deadline, which
         * keeps the guest running. A former peer must not get that permission.
         */
        @Test
        void recordsLockstepOnlyForCurrentPeer() {
            var primary = runningAs(new Primary(BETA_REPLICA));
            assertCommands(
                    primary,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunningInLockstep(ALPHA_REPLICA, BETA_REPLICA)),
                    new ReplicaCommand.RecordLockstep(ALPHA_REPLICA, BETA_REPLICA));
            assertIgnored(
                    primary,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunningInLockstep(ALPHA_REPLICA, NEWER_PEER)));
            assertIgnored(
                    primary,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())));
        }
    }

    @Nested
    class OnDiscovery {
        private static ReplicaInput discovered(ReplicaId replicaId, boolean running) {
            return new ReplicaInput.Discovered(replicaId, running, "pid 1");
        }

        @Test
        void reattachesToNewerEpoch() {
            assertThat(decide(TERMINATED, discovered(NEWER_REPLICA, true)))
                    .isEqualTo(
                            Transition.of(
                                    state(new Running(NEWER_REPLICA, "pid 1", Optional.empty())),
                                    new NotifyEntity(new VmInput.ReplicaSeen(NEWER_REPLICA))));
        }

        @Test
        void killsReplicaAlreadyReportedAsTerminated() {
            for (var replicaId : List.of(ALPHA_REPLICA, OLDER_REPLICA)) {
                assertThat(decide(TERMINATED, discovered(replicaId, true)))
                        .isEqualTo(
                                Transition.of(
                                        state(new Stopping(replicaId, true, true)),
                                        new Terminate(replicaId, true)));
                assertIgnored(TERMINATED, discovered(replicaId, false));
            }
        }

        @Test
        void killsOlderEpochAndKeepsCurrentReplica() {
            assertThat(decide(RUNNING, discovered(OLDER_REPLICA, true)))
                    .isEqualTo(Transition.of(state(RUNNING), new Terminate(OLDER_REPLICA, true)));
            assertIgnored(RUNNING, discovered(OLDER_REPLICA, false));
            assertIgnored(RUNNING, discovered(ALPHA_REPLICA, true));
        }
    }

    private static Phase runningAs(PairRole role) {
        return new Running(ALPHA_REPLICA, "pid 1", Optional.empty(), role);
    }

    @Nested
    class WhenPaired {
        private static ReplicaInput startSync(ReplicaId secondary) {
            return new ReplicaInput.CommandReceived(
                    new VmAction.StartSync(ALPHA_REPLICA, secondary, PAIR_ADDRESS));
        }

        @Test
        void repeatsSyncCompletedReport() {
            assertCommands(
                    runningAs(new Primary(BETA_REPLICA)),
                    startSync(BETA_REPLICA),
                    new NotifyEntity(
                            new VmInput.SyncCompleted(ALPHA_REPLICA, BETA_REPLICA, List.of())));
        }

        @Test
        void dropsCurrentPeerOnlyForNewerSecondary() {
            for (var role : List.of(new Syncing(BETA_REPLICA, true), new Primary(BETA_REPLICA))) {
                assertCommands(
                        runningAs(role),
                        startSync(NEWER_PEER),
                        new GoSolo(ALPHA_REPLICA, BETA_REPLICA));
                assertIgnored(runningAs(role), startSync(OLDER_PEER));
            }
        }

        @Test
        void ignoresInputsAboutAnotherPeer() {
            var syncing = runningAs(new Syncing(BETA_REPLICA, true));
            assertIgnored(
                    syncing, new ReplicaInput.SyncCompleted(ALPHA_REPLICA, OLDER_PEER, List.of()));
            assertIgnored(
                    syncing,
                    new ReplicaInput.SyncFailed(ALPHA_REPLICA, OLDER_PEER, "test failure", true));
            assertIgnored(
                    syncing,
                    new ReplicaInput.SyncProgressed(
                            ALPHA_REPLICA, OLDER_PEER, SyncStage.DISKS, 50));
            assertCommands(
                    syncing,
                    new ReplicaInput.SyncProgressed(
                            ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 50),
                    new NotifyEntity(
                            new VmInput.SyncAdvanced(
                                    ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 50)));
            var goingSolo = runningAs(new GoingSolo(BETA_REPLICA, 1, true));
            assertIgnored(
                    goingSolo, new ReplicaInput.WentSolo(ALPHA_REPLICA, OLDER_PEER, List.of()));
            var secondary = runningAs(new Secondary(REMOTE_PRIMARY, Optional.empty()));
            assertIgnored(
                    secondary,
                    new ReplicaInput.SecondaryPrepared(ALPHA_REPLICA, OLDER_PEER, PAIR_ADDRESS));
            assertCommands(
                    secondary,
                    new ReplicaInput.SecondaryPrepared(ALPHA_REPLICA, REMOTE_PRIMARY, PAIR_ADDRESS),
                    new NotifyEntity(new VmInput.SecondaryReady(ALPHA_REPLICA, PAIR_ADDRESS)));
        }

        @Test
        void repeatsMostRecentPairProblem() {
            var firstProblem = new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "silent");
            var lastProblem = new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "reported by QEMU");
            var state =
                    decide(
                                    runningAs(new Primary(BETA_REPLICA)),
                                    new ReplicaInput.ProblemDetected(ALPHA_REPLICA, firstProblem))
                            .state();
            state =
                    decide(state, new ReplicaInput.ProblemDetected(ALPHA_REPLICA, lastProblem))
                            .state();

            assertThat(
                            decide(
                                            state,
                                            new ReplicaInput.CommandReceived(
                                                    new VmAction.CheckRunning(
                                                            ALPHA_REPLICA, SPEC.level())))
                                    .commands())
                    .containsExactly(new NotifyEntity(lastProblem));
        }

        @Test
        void activePairDependsOnRole() {
            assertThat(state(runningAs(new Primary(BETA_REPLICA))).activePair())
                    .contains(new ActivePair(ALPHA_REPLICA, BETA_REPLICA, true));
            assertThat(state(runningAs(new Syncing(BETA_REPLICA, false))).activePair())
                    .contains(new ActivePair(ALPHA_REPLICA, BETA_REPLICA, true));
            assertThat(
                            state(runningAs(new Secondary(REMOTE_PRIMARY, Optional.empty())))
                                    .activePair())
                    .contains(new ActivePair(ALPHA_REPLICA, REMOTE_PRIMARY, false));
            for (var phase :
                    List.of(
                            runningAs(new Syncing(BETA_REPLICA, true)),
                            runningAs(new Alone()),
                            runningAs(new GoingSolo(BETA_REPLICA, 1, true)),
                            stopping(true, true))) {
                assertThat(state(phase).activePair()).isEmpty();
            }
        }
    }

    @Test
    void countsAsRunningOnlyForCurrentEpoch() {
        assertThat(state(RUNNING).isRunning(ALPHA_REPLICA)).isTrue();
        assertThat(state(RUNNING).isRunning(OLDER_REPLICA)).isFalse();
        assertThat(state(STARTING).isRunning(ALPHA_REPLICA)).isFalse();
    }
}
