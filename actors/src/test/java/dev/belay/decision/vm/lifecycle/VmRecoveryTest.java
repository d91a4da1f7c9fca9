package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LOCKSTEP_SPEC;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.accepted;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.vmInFailover;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.Failover;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests when and where a failed VM restarts, and its failover report. The cause LEASE means lease
 * expiry.
 */
class VmRecoveryTest {
    private static final ReplicaId NEXT_REPLICA_ID = replicaId(EPOCH_8, ALPHA, INCARNATION_2);
    private static final VmAction SCHEDULE_FAILURE_COUNT_RESET =
            new VmAction.ScheduleFailureCountReset(Duration.ofSeconds(60), EPOCH_7);

    private static Accepted<VmEvent, VmAction> decide(
            VmState state, VmDecisionContext context, VmInput input) {
        return (Accepted<VmEvent, VmAction>) VmStateMachine.decide(state, context, input);
    }

    private static Accepted<VmEvent, VmAction> decide(VmState state, VmInput input) {
        return decide(state, BOTH_SERVERS_UP, input);
    }

    private static VmInput alphaReplicaGone(Cause cause) {
        return new VmInput.ReplicaGone(ALPHA_REPLICA, cause, "detail");
    }

    private static VmState stateAfterPanic(Vm vm) {
        var running = new Running(vm, ALPHA_REPLICA);
        return applyEvents(
                running, decide(running, new VmInput.GuestPanicked(ALPHA_REPLICA)).events());
    }

    private static VmInput alphaLost() {
        return new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of());
    }

    @Nested
    class FailureCount {
        @ParameterizedTest
        @CsvSource({"DIED,1", "POWERED_OFF,0", "LEASE,0", "STOPPED,0"})
        void countsOnlyCrashes(Cause cause, int failures) {
            var state = new Running(vmThatShouldRun(), ALPHA_REPLICA);

            assertThat(
                            VmStateMachine.vmOf(
                                            applyEvents(
                                                    state,
                                                    decide(state, alphaReplicaGone(cause))
                                                            .events()))
                                    .consecutiveFailures())
                    .isEqualTo(failures);
        }

        @Test
        void resetsAfterStableRun() {
            var runningAfterFailure =
                    new Running(vmThatShouldRun().withConsecutiveFailures(1), ALPHA_REPLICA);
            var started = new VmInput.ReplicaStarted(ALPHA_REPLICA, "pid 1", List.of());

            assertThat(
                            decide(
                                            new Starting(
                                                    vmThatShouldRun().withConsecutiveFailures(1),
                                                    ALPHA_REPLICA),
                                            started)
                                    .actions())
                    .containsExactly(SCHEDULE_FAILURE_COUNT_RESET);
            assertThat(VmPendingActions.pendingActions(runningAfterFailure))
                    .contains(SCHEDULE_FAILURE_COUNT_RESET);
            assertThat(decide(runningAfterFailure, new VmInput.Stabilized(EPOCH_7)).events())
                    .containsExactly(new VmEvent.VmStabilized(NOW, EPOCH_7));
            assertThat(
                            VmStateMachine.decide(
                                    runningAfterFailure,
                                    BOTH_SERVERS_UP,
                                    new VmInput.Stabilized(EPOCH_6)))
                    .as("timer of an earlier epoch")
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void schedulesNoResetWithoutFailures() {
            var running = new Running(vmThatShouldRun(), ALPHA_REPLICA);
            var started = new VmInput.ReplicaStarted(ALPHA_REPLICA, "pid 1", List.of());

            assertThat(decide(new Starting(vmThatShouldRun(), ALPHA_REPLICA), started).actions())
                    .isEmpty();
            assertThat(VmPendingActions.pendingActions(running))
                    .doesNotContain(SCHEDULE_FAILURE_COUNT_RESET);
            assertThat(
                            VmStateMachine.decide(
                                    running, BOTH_SERVERS_UP, new VmInput.Stabilized(EPOCH_7)))
                    .isInstanceOf(Ignored.class);
        }

        @ParameterizedTest
        @CsvSource({"1,1", "2,2", "3,4", "4,8", "5,16", "6,30", "40,30"})
        void backoffGrowsWithEachFailure(int previousFailures, int seconds) {
            var backoff = Duration.ofSeconds(seconds);
            var decision =
                    decide(
                            new Running(
                                    vmThatShouldRun().withConsecutiveFailures(previousFailures),
                                    ALPHA_REPLICA),
                            alphaReplicaGone(Cause.DIED));

            assertThat(decision.events())
                    .contains(new VmEvent.BackOffBegan(NOW, ALPHA_REPLICA, backoff));
            assertThat(decision.actions())
                    .containsExactly(new VmAction.ScheduleBackOffEnd(backoff, EPOCH_7));
        }
    }

    @Nested
    class RestartLocation {
        @Test
        void triesAnotherServerWithoutBackoffEvenAfterThirdStartFailure() {
            var startFailed = new VmInput.ReplicaStartFailed(ALPHA_REPLICA, "no QEMU", true, false);

            assertThat(
                            decide(
                                            new Starting(
                                                    vmThatShouldRun().withConsecutiveFailures(2),
                                                    ALPHA_REPLICA),
                                            startFailed)
                                    .actions())
                    .containsExactly(
                            new VmAction.Release(ALPHA, EPOCH_7),
                            new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
        }

        @Test
        void restartsInPlaceUpToThirdFailure() {
            var state =
                    new BackingOff(
                            vmThatShouldRun().withConsecutiveFailures(3),
                            ALPHA_REPLICA,
                            Duration.ofSeconds(2));

            assertThat(decide(state, new VmInput.BackOffElapsed(EPOCH_7)).actions())
                    .containsExactly(
                            new VmAction.StartReplica(NEXT_REPLICA_ID, SPEC, DiskHistory.NONE));
        }

        @Test
        void restartsInPlaceWhenNoOtherServerHasUpToDateDisks() {
            var state =
                    new BackingOff(
                            lockstepVm().withConsecutiveFailures(9),
                            ALPHA_REPLICA,
                            Duration.ofSeconds(30));

            assertThat(decide(state, new VmInput.BackOffElapsed(EPOCH_7)).actions())
                    .containsExactly(
                            new VmAction.StartReplica(
                                    NEXT_REPLICA_ID, LOCKSTEP_SPEC, DiskHistory.HAS_RUN));
        }

        @Test
        void backoffEndsEarlyOnlyWhenOwnServerIsLost() {
            var state =
                    new BackingOff(
                            vmThatShouldRun().withConsecutiveFailures(2),
                            ALPHA_REPLICA,
                            Duration.ofSeconds(1));

            assertThat(decide(state, ONLY_BETA_UP, alphaLost()).actions())
                    .containsExactly(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
            for (var unrelatedLoss :
                    List.of(
                            new VmInput.ServerLost(BETA, INCARNATION_1, List.of()),
                            new VmInput.ServerLost(ALPHA, INCARNATION_1, List.of()))) {
                assertThat(VmStateMachine.decide(state, BOTH_SERVERS_UP, unrelatedLoss))
                        .isInstanceOf(Ignored.class);
            }
        }

        @Test
        void restartsElsewhereAfterDiskFailure() {
            var running = new Running(vmThatShouldRun(), ALPHA_REPLICA);
            var stopDecision =
                    decide(running, new VmInput.DiskFailed(ALPHA_REPLICA, "root", "EIO"));
            assertThat(stopDecision.actions())
                    .containsExactly(new VmAction.StopReplica(ALPHA_REPLICA, true));

            assertThat(
                            decide(
                                    applyEvents(running, stopDecision.events()),
                                    alphaReplicaGone(Cause.STOPPED)))
                    .satisfies(decision ->
                            assertThat(decision.events())
                                    .contains(
                                            new VmEvent.PlacementTried(
                                                    NOW,
                                                    BETA,
                                                    List.of(
                                                            new PlacementRefusal(
                                                                    ALPHA,
                                                                    "the VM's disk failed there",
                                                                    true)))))
                    .satisfies(decision ->
                            assertThat(decision.actions())
                                    .containsExactly(
                                            new VmAction.Release(ALPHA, EPOCH_7),
                                            new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB)));
        }

        @Test
        void restartsImmediatelyAfterFirstPanicAndBacksOffAfterSecond() {
            var afterFirstPanic = stateAfterPanic(vmThatShouldRun());
            assertThat(decide(afterFirstPanic, alphaReplicaGone(Cause.STOPPED)).actions())
                    .containsExactly(
                            new VmAction.StartReplica(NEXT_REPLICA_ID, SPEC, DiskHistory.NONE));

            var afterSecondPanic = stateAfterPanic(vmThatShouldRun().withConsecutiveFailures(1));
            assertThat(decide(afterSecondPanic, alphaReplicaGone(Cause.STOPPED)).actions())
                    .containsExactly(
                            new VmAction.ScheduleBackOffEnd(Duration.ofSeconds(1), EPOCH_7));
        }
    }

    @Nested
    class FailoverReport {
        private final VmState running = new Running(vmThatShouldRun(), ALPHA_REPLICA);

        private static VmEvent failoverBegan(int number, String cause, boolean needsFencing) {
            return new VmEvent.FailoverBegan(NOW, number, cause, ALPHA_REPLICA, needsFencing);
        }

        @ParameterizedTest
        @CsvSource(
                delimiter = '|',
                value = {
                    "DIED|QEMU exited: detail",
                    "LEASE|the watchdog killed QEMU because the lease expired: detail",
                    "STOPPED|stopped: detail"
                })
        void recordsWhyReplicaExited(Cause cause, String description) {
            var decision = decide(running, alphaReplicaGone(cause));

            assertThat(decision.events()).first().isEqualTo(failoverBegan(1, description, false));
            assertThat(
                            VmStateMachine.vmOf(applyEvents(running, decision.events()))
                                    .failover()
                                    .orElseThrow()
                                    .steps())
                    .first()
                    .isEqualTo(new Failover.Step(NOW, "alpha", description, -1));
        }

        @Test
        void recordsGuestPanic() {
            assertThat(decide(running, new VmInput.GuestPanicked(ALPHA_REPLICA)).events())
                    .first()
                    .isEqualTo(failoverBegan(1, "guest kernel panic", false));
        }

        @Test
        void failoverEndsOnRestartAndNextFailoverGetsNextNumber() {
            var afterCrash =
                    applyEvents(running, decide(running, alphaReplicaGone(Cause.DIED)).events());
            var started = new VmInput.ReplicaStarted(NEXT_REPLICA_ID, "pid 1", List.of());
            var restarted = applyEvents(afterCrash, decide(afterCrash, started).events());

            assertThat(VmStateMachine.vmOf(restarted).failover()).isEmpty();
            assertThat(VmStateMachine.vmOf(restarted).failoverReports())
                    .singleElement()
                    .satisfies(report -> {
                        assertThat(report.number()).isEqualTo(1);
                        assertThat(report.to()).contains(ALPHA);
                    });
            assertThat(decide(restarted, new VmInput.GuestPanicked(NEXT_REPLICA_ID)).events())
                    .first()
                    .isInstanceOfSatisfying(
                            VmEvent.FailoverBegan.class,
                            next -> assertThat(next.number()).isEqualTo(2));
        }

        @Test
        void furtherFailuresBelongToSameFailover() {
            var state = new Starting(vmInFailover(), ALPHA_REPLICA);

            assertThat(decide(state, alphaReplicaGone(Cause.DIED)).events())
                    .noneMatch(VmEvent.FailoverBegan.class::isInstance);
            assertThat(decide(state, alphaLost()).events())
                    .contains(failoverBegan(1, "server alpha is down", true));
        }

        @Test
        void failoverEndsWhenVmIsStopped() {
            var waiting = new Waiting(vmInFailover(), List.of());
            var stopped = applyEvents(waiting, decide(waiting, new VmInput.Stop(false)).events());

            assertThat(VmStateMachine.vmOf(stopped).failover()).isEmpty();
            assertThat(VmStateMachine.vmOf(stopped).failoverReports()).hasSize(1);
        }

        /**
         * QEMU crashes while a stop request is waiting for the VM to leave lockstep ({@code
         * GoingSolo}).
         */
        @Test
        void skipsFailoverAfterCrashIfStopWasRequested() {
            var vm =
                    lockstepVm()
                            .withGrantedEpoch(EPOCH_8)
                            .withTerminatingReplica(BETA_REPLICA)
                            .withDesiredState(DesiredState.STOPPED, false);

            assertThat(
                            decide(
                                    new GoingSolo(vm, ALPHA_REPLICA, BETA_REPLICA),
                                    alphaReplicaGone(Cause.DIED)))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.ReplicaEnded(
                                                    NOW,
                                                    ALPHA_REPLICA,
                                                    "QEMU exited: detail",
                                                    true),
                                            new VmEvent.VmStopped(NOW)),
                                    List.of(new VmAction.Release(ALPHA, EPOCH_7))));
        }
    }
}
