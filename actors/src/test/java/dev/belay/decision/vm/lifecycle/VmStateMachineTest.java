package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH_UP;
import static dev.belay.decision.Samples.E6;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.I3;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NO_SERVERS;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.PROOF;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.accepted;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.enabledVm;
import static dev.belay.decision.Samples.runRight;
import static dev.belay.decision.Samples.vm;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.RunRight;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests each rule of the VM lifecycle with one example. Every start creates a replica (the VM's
 * process) with the next epoch number. A server's incarnation number increases when it reboots or
 * is fenced. A fencing proof confirms that an incarnation runs no VMs.
 */
class VmStateMachineTest {
    private static final VmState RUNNING = new Running(enabledVm(), ALPHA_REPLICA);
    private static final RunRight STALE_RUN_RIGHT = runRight(E6, ALPHA, I2);

    private static Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        return VmStateMachine.decide(state, BOTH_UP, input);
    }

    private static VmInput replicaDied(RunRight runRight) {
        return new VmInput.ReplicaGone(runRight, VmInput.Cause.DIED, "signal 9");
    }

    @Nested
    class WhenAbsent {
        @Test
        void reservesMemoryForNewVmOnServerWithMostFreeMemory() {
            assertThat(decide(new Absent(E7), new VmInput.Create(SPEC, true)))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.VmCreated(AT, SPEC, DesiredState.RUNNING),
                                            new VmEvent.PlacementTried(AT, ALPHA, List.of())),
                                    List.of(new VmAction.Reserve(ALPHA, E8, MEMORY_MIB))));
        }

        @Test
        void killsLeftoverReplicaOfDeletedVm() {
            assertThat(decide(new Absent(E7), new VmInput.ReplicaSeen(ALPHA_REPLICA)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(new VmAction.StopReplica(ALPHA_REPLICA, true))));
        }

        @Test
        void doesNotReuseEpochsOfDeletedVm() {
            var created = decide(new Absent(E7), new VmInput.Create(SPEC, false));

            assertThat(
                            applyEvents(
                                    new Absent(E7),
                                    ((Accepted<VmEvent, VmAction>) created).events()))
                    .isEqualTo(new Stopped(Vm.create(SPEC, DesiredState.STOPPED, E7)));
        }
    }

    @Nested
    class WhenPlacing {
        private final VmState placing = new Placing(enabledVm(), ALPHA, List.of());

        @Test
        void grantsNextEpochAndStartsOnceMemoryIsReserved() {
            var runRight = runRight(E8, ALPHA, I2);

            assertThat(decide(placing, new VmInput.Reserved(ALPHA, I2, E8)))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.RunRightGranted(AT, runRight)),
                                    List.of(
                                            new VmAction.StartReplica(
                                                    runRight, SPEC, DiskHistory.NONE))));
        }

        @Test
        void ignoresReservationForEarlierEpoch() {
            assertThat(decide(placing, new VmInput.Reserved(ALPHA, I2, E7)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void releasesReservationFromNonCandidate() {
            assertThat(decide(placing, new VmInput.Reserved(BETA, I1, E8)))
                    .isEqualTo(accepted(List.of(), List.of(new VmAction.Release(BETA, E8))));
        }

        @Test
        void triesNextServerAfterRefusal() {
            var refusals = List.of(new PlacementRefusal(ALPHA, "full", true));

            assertThat(decide(placing, new VmInput.ReservationRefused(ALPHA, E8, "full")))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.PlacementTried(AT, BETA, refusals)),
                                    List.of(new VmAction.Reserve(BETA, E8, MEMORY_MIB))));
        }

        @Test
        void skipsUnreachableCandidate() {
            assertThat(VmStateMachine.decide(placing, ONLY_BETA_UP, new VmInput.Tick()))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.PlacementTried(
                                                    AT,
                                                    BETA,
                                                    List.of(
                                                            new PlacementRefusal(
                                                                    ALPHA,
                                                                    "not responding",
                                                                    true)))),
                                    List.of(
                                            new VmAction.Release(ALPHA, E8),
                                            new VmAction.Reserve(BETA, E8, MEMORY_MIB))));
        }
    }

    @Nested
    class WhenStarting {
        private final VmState starting = new Starting(enabledVm(), ALPHA_REPLICA);

        @Test
        void ignoresStartReportForEarlierEpoch() {
            assertThat(decide(starting, new VmInput.ReplicaStarted(STALE_RUN_RIGHT, "", List.of())))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void triesAnotherServerAfterStartFailure() {
            assertThat(
                            decide(
                                    starting,
                                    new VmInput.ReplicaStartFailed(
                                            ALPHA_REPLICA, "no image", true, false)))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.ReplicaEnded(
                                                    AT, ALPHA_REPLICA, "no image", true),
                                            new VmEvent.PlacementTried(
                                                    AT,
                                                    BETA,
                                                    List.of(
                                                            new PlacementRefusal(
                                                                    ALPHA, "no image", true)))),
                                    List.of(
                                            new VmAction.Release(ALPHA, E7),
                                            new VmAction.Reserve(BETA, E8, MEMORY_MIB))));
        }

        @Test
        void backsOffAfterRepeatedFailuresEvenIfAnotherServerIsEligible() {
            var failedRepeatedly = new Starting(enabledVm().withFailures(3), ALPHA_REPLICA);
            assertThat(
                            decide(
                                    failedRepeatedly,
                                    new VmInput.ReplicaStartFailed(
                                            ALPHA_REPLICA, "no QEMU", true, false)))
                    .isInstanceOfSatisfying(
                            Accepted.class,
                            accepted ->
                                    assertThat(accepted.events())
                                            .hasAtLeastOneElementOfType(
                                                    VmEvent.BackOffBegan.class));
        }
    }

    @Nested
    class WhenRunning {
        @Test
        void restartsDeadReplicaOnSameServerWithNextEpoch() {
            var decision =
                    (Accepted<VmEvent, VmAction>) decide(RUNNING, replicaDied(ALPHA_REPLICA));
            var nextRunRight = runRight(E8, ALPHA, I2);

            assertThat(decision.events()).contains(new VmEvent.RunRightGranted(AT, nextRunRight));
            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.StartReplica(nextRunRight, SPEC, DiskHistory.NONE));
            assertThat(RunRights.current(applyEvents(RUNNING, decision.events())))
                    .contains(nextRunRight);
        }

        @Test
        void ignoresExitOfEarlierEpoch() {
            assertThat(decide(RUNNING, replicaDied(STALE_RUN_RIGHT))).isInstanceOf(Ignored.class);
        }

        @Test
        void doesNotRestartOnFencedServer() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            VmStateMachine.decide(
                                    RUNNING, ONLY_BETA_UP, replicaDied(ALPHA_REPLICA));

            assertThat(decision.actions())
                    .containsExactly(new VmAction.Reserve(BETA, E8, MEMORY_MIB));
        }

        @Test
        void waitsForFencingWhenServerIsLost() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(RUNNING, new VmInput.ServerLost(ALPHA, I2, List.of()));

            assertThat(decision.actions())
                    .containsExactly(new VmAction.CheckIncarnation(ALPHA, I2));
            assertThat(applyEvents(RUNNING, decision.events())).isInstanceOf(FailingOver.class);
        }

        @Test
        void ignoresLossOfAnotherIncarnation() {
            assertThat(decide(RUNNING, new VmInput.ServerLost(ALPHA, I1, List.of())))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void killsPanickedGuestBeforeRestart() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(RUNNING, new VmInput.GuestPanicked(ALPHA_REPLICA));

            assertThat(decision.actions())
                    .containsExactly(new VmAction.StopReplica(ALPHA_REPLICA, true));
            assertThat(applyEvents(RUNNING, decision.events())).isInstanceOf(Stopping.class);
        }

        @Test
        void killsOnlyStaleReplicaWhenItIsDiscovered() {
            assertThat(decide(RUNNING, new VmInput.ReplicaSeen(STALE_RUN_RIGHT)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(new VmAction.StopReplica(STALE_RUN_RIGHT, true))));
        }

        @Test
        void releasesOnlyReservationsOnOtherServers() {
            assertThat(decide(RUNNING, new VmInput.Reserved(BETA, I1, E6)))
                    .isEqualTo(accepted(List.of(), List.of(new VmAction.Release(BETA, E6))));
            assertThat(decide(RUNNING, new VmInput.Reserved(ALPHA, I2, E7)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void keepsRenewingReservationInCaseStaleReleaseRemovedIt() {
            assertThat(VmPendingActions.pendingActions(RUNNING))
                    .contains(new VmAction.Reserve(ALPHA, E7, MEMORY_MIB));
        }
    }

    @Nested
    class WhenFailingOver {
        private final VmState failingOver = new FailingOver(Samples.vmInFailover(), ALPHA_REPLICA);

        @Test
        void restartsOnlyAfterFencingProof() {
            for (var input :
                    List.of(
                            new VmInput.Tick(),
                            replicaDied(ALPHA_REPLICA),
                            new VmInput.ServerLost(ALPHA, I2, List.of()),
                            new VmInput.FenceProved(ALPHA, I1, PROOF),
                            new VmInput.FenceProved(BETA, I2, PROOF))) {
                assertThat(VmStateMachine.decide(failingOver, ONLY_BETA_UP, input))
                        .isInstanceOf(Ignored.class);
            }

            var fenceProved = new VmInput.FenceProved(ALPHA, I2, PROOF);
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            VmStateMachine.decide(failingOver, ONLY_BETA_UP, fenceProved);

            assertThat(decision.events())
                    .contains(new VmEvent.LossProved(AT, ALPHA_REPLICA, PROOF));
            assertThat(decision.actions())
                    .containsExactly(new VmAction.Reserve(BETA, E8, MEMORY_MIB));
        }

        @Test
        void fencingProofAlsoCoversEarlierIncarnations() {
            var decision = decide(failingOver, new VmInput.FenceProved(ALPHA, I3, PROOF));

            assertThat(decision).isInstanceOf(Accepted.class);
        }

        @Test
        void staysStoppedAfterFencingWhenStopWasRequested() {
            var stopDecision =
                    (Accepted<VmEvent, VmAction>) decide(failingOver, new VmInput.Stop(true));
            var state = applyEvents(failingOver, stopDecision.events());
            var proofDecision =
                    (Accepted<VmEvent, VmAction>)
                            decide(state, new VmInput.FenceProved(ALPHA, I2, PROOF));

            assertThat(stopDecision.actions()).isEmpty();
            assertThat(applyEvents(state, proofDecision.events())).isInstanceOf(Stopped.class);
        }
    }

    @Nested
    class WhenBackingOff {
        private final VmState backingOff =
                new BackingOff(enabledVm().withFailures(2), ALPHA_REPLICA, Duration.ofSeconds(1));

        @Test
        void restartsWhenBackoffElapses() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(backingOff, new VmInput.BackOffElapsed(E7));

            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.StartReplica(
                                    runRight(E8, ALPHA, I2), SPEC, DiskHistory.NONE));
        }

        @Test
        void ignoresBackoffTimerOfEarlierEpoch() {
            assertThat(decide(backingOff, new VmInput.BackOffElapsed(E6)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void skipsBackoffWhenServerIsFenced() {
            var fenceProved = new VmInput.FenceProved(ALPHA, I2, PROOF);

            assertThat(VmStateMachine.decide(backingOff, ONLY_BETA_UP, fenceProved))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.PlacementTried(AT, BETA, List.of())),
                                    List.of(new VmAction.Reserve(BETA, E8, MEMORY_MIB))));
            assertThat(VmPendingActions.pendingActions(backingOff))
                    .contains(new VmAction.CheckIncarnation(ALPHA, I2));
        }

        @Test
        void triesAnotherServerAfterTooManyFailures() {
            var failedRepeatedly =
                    new BackingOff(
                            enabledVm().withFailures(4), ALPHA_REPLICA, Duration.ofSeconds(1));
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(failedRepeatedly, new VmInput.BackOffElapsed(E7));

            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.Release(ALPHA, E7),
                            new VmAction.Reserve(BETA, E8, MEMORY_MIB));
        }
    }

    @Nested
    class WhenStoppedOrStopping {
        @Test
        void stoppedVmReleasesLeftoverReservation() {
            assertThat(
                            decide(
                                    new Stopped(vm(DesiredState.STOPPED)),
                                    new VmInput.Reserved(BETA, I1, E7)))
                    .isEqualTo(accepted(List.of(), List.of(new VmAction.Release(BETA, E7))));
        }

        @Test
        void requestedStopEndsInStoppedState() {
            var stopping = new Stopping(vm(DesiredState.STOPPED), ALPHA_REPLICA, false, false);

            assertThat(
                            decide(
                                    stopping,
                                    new VmInput.ReplicaGone(
                                            ALPHA_REPLICA, VmInput.Cause.STOPPED, "as requested")))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.ReplicaEnded(
                                                    AT, ALPHA_REPLICA, "as requested", false),
                                            new VmEvent.VmStopped(AT)),
                                    List.of(new VmAction.Release(ALPHA, E7))));
        }

        @Test
        void rejectsDeletingRunningVmWithoutForce() {
            assertThat(decide(RUNNING, new VmInput.Delete(false)))
                    .isInstanceOfSatisfying(
                            Rejected.class,
                            rejected -> assertThat(rejected.reason()).isEqualTo(Reason.CONFLICT));
        }
    }

    @Test
    void vmWithoutEligibleServerRetriesPlacement() {
        Present waiting = new Waiting(enabledVm(), List.of());

        assertThat(VmStateMachine.decide(waiting, NO_SERVERS, new VmInput.BackOffElapsed(E7)))
                .isInstanceOf(Ignored.class);
        assertThat(VmPendingActions.pendingActions(waiting))
                .containsExactly(
                        new VmAction.ScheduleBackOffEnd(Duration.ofSeconds(2), E7),
                        new VmAction.SchedulePriorityTimeout(VmPriority.YIELD_TIMEOUT, E7));
        assertThat(VmStateMachine.decide(waiting, BOTH_UP, new VmInput.Tick()))
                .isInstanceOf(Accepted.class);
    }
}
