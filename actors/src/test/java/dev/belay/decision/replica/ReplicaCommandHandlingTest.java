package dev.belay.decision.replica;

import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.E6;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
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
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests how a replica (one VM's instance on a server) handles each command in each phase. Every
 * instance has a {@code RunRight} with an increasing epoch; the replica under test has epoch 7. A
 * server never starts an epoch at or below its persisted epoch floor.
 */
class ReplicaCommandHandlingTest {
    private static final RunRight OLDER_RUN_RIGHT = runRightAt(E6);
    private static final RunRight NEWER_RUN_RIGHT = runRightAt(E8);
    private static final RunRight REMOTE_PRIMARY = new RunRight(WEB, E6, GAMMA, I1);
    private static final RunRight OLDER_PEER = new RunRight(WEB, E6, BETA_REPLICA.server(), I1);
    private static final RunRight NEWER_PEER =
            new RunRight(WEB, E8.next(), BETA_REPLICA.server(), I1);
    private static final VmInput.ReplicaStartFailed START_FAILED_REPORT =
            new VmInput.ReplicaStartFailed(ALPHA_REPLICA, "no image", false, true);
    private static final VmInput DIED_REPORT =
            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.DIED, "signal 9");
    private static final Phase RUNNING = new Running(ALPHA_REPLICA, "pid 1", Optional.empty());
    private static final Phase STARTING = new Starting(ALPHA_REPLICA, Optional.empty());
    private static final Phase TERMINATED = new Terminated(ALPHA_REPLICA, DIED_REPORT);
    private static final Terminate KILL = new Terminate(ALPHA_REPLICA, true);

    private static RunRight runRightAt(Epoch epoch) {
        return new RunRight(WEB, epoch, ALPHA_REPLICA.server(), ALPHA_REPLICA.incarnation());
    }

    private static ReplicaState state(Phase phase) {
        return new ReplicaState(WEB, E7, phase);
    }

    private static Phase stopping(boolean force, boolean inProgress) {
        return new Stopping(ALPHA_REPLICA, force, inProgress);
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

    private static ReplicaInput start(RunRight runRight) {
        return new ReplicaInput.CommandReceived(
                new VmAction.StartReplica(runRight, SPEC, DiskHistory.HAS_RUN));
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

    private static NotifyEntity terminationReport(RunRight runRight, Cause cause, String detail) {
        return new NotifyEntity(new VmInput.ReplicaGone(runRight, cause, detail));
    }

    @Nested
    class OnStart {
        @Test
        void confirmsRunningReplicaAndIgnoresOlderEpoch() {
            var started = new VmInput.ReplicaStarted(ALPHA_REPLICA, "pid 1", List.of());
            assertCommands(RUNNING, start(ALPHA_REPLICA), new NotifyEntity(started));
            assertIgnored(RUNNING, start(OLDER_RUN_RIGHT));
        }

        @Test
        void refusesEpochThatWasAlreadyStarted() {
            var detail = "this epoch was already started and stopped on this server";
            assertCommands(
                    TERMINATED,
                    start(OLDER_RUN_RIGHT),
                    terminationReport(OLDER_RUN_RIGHT, Cause.STOPPED, detail));
            assertCommands(
                    new Absent(),
                    start(ALPHA_REPLICA),
                    terminationReport(ALPHA_REPLICA, Cause.STOPPED, detail));
        }

        @Test
        void waitsForOperationInProgressOnOlderEpoch() {
            assertIgnored(stopping(true, true), start(NEWER_RUN_RIGHT));
            assertIgnored(cleaningUp(true), start(NEWER_RUN_RIGHT));
            assertIgnored(STARTING, start(NEWER_RUN_RIGHT));
            for (var idlePhase :
                    List.of(stopping(true, false), cleaningUp(false), RUNNING, TERMINATED)) {
                assertCommands(
                        idlePhase,
                        start(NEWER_RUN_RIGHT),
                        new PersistEpochFloor(E8),
                        new Launch(NEWER_RUN_RIGHT, SPEC, DiskHistory.HAS_RUN));
            }
        }

        @Test
        void retriesFailedStopFirst() {
            assertCommands(stopping(false, false), start(ALPHA_REPLICA), KILL);
            assertCommands(stopping(false, false), start(OLDER_RUN_RIGHT), KILL);
            assertIgnored(stopping(false, true), start(ALPHA_REPLICA));
            assertIgnored(cleaningUp(false), start(OLDER_RUN_RIGHT));
        }
    }

    @Nested
    class OnStop {
        private final ReplicaInput forcedStop =
                new ReplicaInput.CommandReceived(new VmAction.StopReplica(ALPHA_REPLICA, true));
        private final ReplicaInput gracefulStop =
                new ReplicaInput.CommandReceived(new VmAction.StopReplica(ALPHA_REPLICA, false));

        @Test
        void ignoresDuplicateButEscalatesToKill() {
            assertIgnored(stopping(true, true), gracefulStop);
            assertIgnored(stopping(true, true), forcedStop);
            assertIgnored(stopping(false, true), gracefulStop);
            assertCommands(stopping(false, true), forcedStop, KILL);
            assertCommands(stopping(true, false), forcedStop, KILL);
        }

        @Test
        void preservesStartFailure() {
            assertIgnored(cleaningUp(true), forcedStop);
            assertThat(decide(cleaningUp(false), forcedStop))
                    .isEqualTo(Transition.of(state(cleaningUp(true)), KILL));
            assertThat(
                            decide(
                                    cleaningUp(false),
                                    new ReplicaInput.CommandReceived(
                                            new VmAction.StopReplica(OLDER_RUN_RIGHT, true))))
                    .isEqualTo(Transition.of(state(cleaningUp(true)), KILL));
        }

        @Test
        void raisesEpochFloorWhileOlderEpochIsBeingCleanedUp() {
            var stopNewer =
                    new ReplicaInput.CommandReceived(
                            new VmAction.StopReplica(NEWER_RUN_RIGHT, true));
            assertThat(decide(cleaningUp(true), stopNewer))
                    .isEqualTo(
                            Transition.of(
                                    new ReplicaState(WEB, E8, cleaningUp(true)),
                                    new PersistEpochFloor(E8)));
            assertCommands(
                    cleaningUp(false),
                    stopNewer,
                    new PersistEpochFloor(E8),
                    new Terminate(NEWER_RUN_RIGHT, true));
        }
    }

    @Nested
    class OnExit {
        @Test
        void reportsExitOfOlderEpochInEveryPhase() {
            for (var phase :
                    List.of(
                            new Absent(),
                            STARTING,
                            RUNNING,
                            stopping(true, true),
                            cleaningUp(true),
                            TERMINATED)) {
                assertThat(decide(phase, new ReplicaInput.StopCompleted(OLDER_RUN_RIGHT)))
                        .isEqualTo(
                                Transition.of(
                                        state(phase),
                                        terminationReport(
                                                OLDER_RUN_RIGHT,
                                                Cause.STOPPED,
                                                "stopped on request")));
            }
        }

        @Test
        void doesNotReportExitOfEpochThatCouldStillStart() {
            var stopCompleted = new ReplicaInput.StopCompleted(NEWER_RUN_RIGHT);
            for (var phase : List.of(new Absent(), STARTING, RUNNING, TERMINATED)) {
                assertIgnored(phase, stopCompleted);
            }
        }

        @Test
        void onlyExitOfCurrentEpochTerminatesReplica() {
            var died = new ReplicaInput.Exited(ALPHA_REPLICA, Cause.DIED, "signal 9");
            assertThat(decide(RUNNING, died))
                    .isEqualTo(Transition.of(state(TERMINATED), new NotifyEntity(DIED_REPORT)));
            assertIgnored(
                    RUNNING, new ReplicaInput.Exited(OLDER_RUN_RIGHT, Cause.DIED, "signal 9"));
            var earlyExit = new ReplicaInput.StartedAndExited(ALPHA_REPLICA, "signal 9");
            assertThat(decide(STARTING, earlyExit))
                    .isEqualTo(Transition.of(state(TERMINATED), new NotifyEntity(DIED_REPORT)));
            assertIgnored(STARTING, new ReplicaInput.StartedAndExited(OLDER_RUN_RIGHT, "signal 9"));
        }
    }

    @Nested
    class OnConfirmationRequest {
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
                            new VmAction.CheckRunning(OLDER_RUN_RIGHT, SPEC.level())),
                    terminationReport(OLDER_RUN_RIGHT, Cause.DIED, NOT_FOUND_MESSAGE));
        }

        @Test
        void raisesEpochFloorBeforeReportingNewerEpochAsMissing() {
            for (var phase : List.of(STARTING, TERMINATED, new Absent())) {
                assertCommands(
                        phase,
                        new ReplicaInput.CommandReceived(
                                new VmAction.CheckRunning(NEWER_RUN_RIGHT, SPEC.level())),
                        new PersistEpochFloor(E8),
                        terminationReport(NEWER_RUN_RIGHT, Cause.DIED, NOT_FOUND_MESSAGE));
            }
        }

        @Test
        void doesNotReplyWhileStarting() {
            assertIgnored(
                    STARTING,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(OLDER_RUN_RIGHT, SPEC.level())));
            assertIgnored(
                    STARTING,
                    new ReplicaInput.CommandReceived(
                            new VmAction.CheckRunning(ALPHA_REPLICA, SPEC.level())));
        }

        /**
         * Once lockstep is recorded, the two replicas extend each other's deadlines. That must not
         * happen with the wrong peer.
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
        private static ReplicaInput discovered(RunRight runRight, boolean running) {
            return new ReplicaInput.Discovered(runRight, running, "pid 1");
        }

        @Test
        void reattachesToNewerEpoch() {
            assertThat(decide(TERMINATED, discovered(NEWER_RUN_RIGHT, true)))
                    .isEqualTo(
                            Transition.of(
                                    state(new Running(NEWER_RUN_RIGHT, "pid 1", Optional.empty())),
                                    new NotifyEntity(new VmInput.ReplicaSeen(NEWER_RUN_RIGHT))));
        }

        @Test
        void killsReplicaAlreadyReportedAsTerminated() {
            for (var runRight : List.of(ALPHA_REPLICA, OLDER_RUN_RIGHT)) {
                assertThat(decide(TERMINATED, discovered(runRight, true)))
                        .isEqualTo(
                                Transition.of(
                                        state(new Stopping(runRight, true, true)),
                                        new Terminate(runRight, true)));
                assertIgnored(TERMINATED, discovered(runRight, false));
            }
        }

        @Test
        void killsOlderEpochAndKeepsCurrentReplica() {
            assertThat(decide(RUNNING, discovered(OLDER_RUN_RIGHT, true)))
                    .isEqualTo(Transition.of(state(RUNNING), new Terminate(OLDER_RUN_RIGHT, true)));
            assertIgnored(RUNNING, discovered(OLDER_RUN_RIGHT, false));
            assertIgnored(RUNNING, discovered(ALPHA_REPLICA, true));
        }
    }

    private static Phase runningAs(PairRole role) {
        return new Running(ALPHA_REPLICA, "pid 1", Optional.empty(), role);
    }

    @Nested
    class WhenPaired {
        private static ReplicaInput startSync(RunRight secondary) {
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
        assertThat(state(RUNNING).isRunning(OLDER_RUN_RIGHT)).isFalse();
        assertThat(state(STARTING).isRunning(ALPHA_REPLICA)).isFalse();
    }
}
