package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.INCARNATION_3;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.NO_SERVERS;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.accepted;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.VmPriority;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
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
import dev.belay.model.ReplicaId;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests each rule of the VM lifecycle with one example. Every start creates a replica (the VM's
 * process) and increments the VM's epoch. A server's incarnation is incremented when the server
 * reboots or is fenced. A fencing proof confirms that the VMs of an incarnation have stopped.
 */
class VmStateMachineTest {
    private static final VmState RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);
    private static final ReplicaId STALE_REPLICA_ID = replicaId(EPOCH_6, ALPHA, INCARNATION_2);

    private static Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        return VmStateMachine.decide(state, BOTH_SERVERS_UP, input);
    }

    private static VmInput replicaDied(ReplicaId replicaId) {
        return new VmInput.ReplicaGone(replicaId, VmInput.Cause.DIED, "signal 9");
    }

    @Nested
    class WhenAbsent {
        @Test
        void placesNewVmOnServerWithMostFreeMemory() {
            assertThat(decide(new Absent(EPOCH_7), new VmInput.Create(SPEC, true)))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.VmCreated(NOW, SPEC, DesiredState.RUNNING),
                                            new VmEvent.PlacementTried(NOW, ALPHA, List.of())),
                                    List.of(new VmAction.Reserve(ALPHA, EPOCH_8, MEMORY_MIB))));
        }

        @Test
        void killsLeftoverReplicaOfDeletedVm() {
            assertThat(decide(new Absent(EPOCH_7), new VmInput.ReplicaSeen(ALPHA_REPLICA)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(new VmAction.StopReplica(ALPHA_REPLICA, true))));
        }

        @Test
        void doesNotReuseEpochsOfDeletedVm() {
            var created = decide(new Absent(EPOCH_7), new VmInput.Create(SPEC, false));

            assertThat(
                            applyEvents(
                                    new Absent(EPOCH_7),
                                    ((Accepted<VmEvent, VmAction>) created).events()))
                    .isEqualTo(new Stopped(Vm.create(SPEC, DesiredState.STOPPED, EPOCH_7)));
        }
    }

    @Nested
    class WhenPlacing {
        private final VmState placing = new Placing(vmThatShouldRun(), ALPHA, List.of());

        @Test
        void grantsNextEpochAndStartsOnceMemoryIsReserved() {
            var replicaId = replicaId(EPOCH_8, ALPHA, INCARNATION_2);

            assertThat(decide(placing, new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_8)))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.StartGranted(NOW, replicaId)),
                                    List.of(
                                            new VmAction.StartReplica(
                                                    replicaId, SPEC, DiskHistory.NONE))));
        }

        @Test
        void ignoresReservationForEarlierEpoch() {
            assertThat(decide(placing, new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_7)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void releasesReservationOnServerThatWasNotChosen() {
            assertThat(decide(placing, new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_8)))
                    .isEqualTo(accepted(List.of(), List.of(new VmAction.Release(BETA, EPOCH_8))));
        }

        @Test
        void triesNextServerAfterRefusal() {
            var refusals = List.of(new PlacementRefusal(ALPHA, "full", true));

            assertThat(
                            decide(
                                    placing,
                                    new VmInput.ReservationRefused(
                                            ALPHA, EPOCH_8, RefusalReason.other("full"))))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.PlacementTried(NOW, BETA, refusals)),
                                    List.of(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB))));
        }

        @Test
        void triesNextServerWhenChosenServerIsUnreachable() {
            assertThat(VmStateMachine.decide(placing, ONLY_BETA_UP, new VmInput.Tick()))
                    .isEqualTo(
                            accepted(
                                    List.of(
                                            new VmEvent.PlacementTried(
                                                    NOW,
                                                    BETA,
                                                    List.of(
                                                            new PlacementRefusal(
                                                                    ALPHA,
                                                                    "not responding",
                                                                    true)))),
                                    List.of(
                                            new VmAction.Release(ALPHA, EPOCH_8),
                                            new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB))));
        }
    }

    @Nested
    class WhenStarting {
        private final VmState starting = new Starting(vmThatShouldRun(), ALPHA_REPLICA);

        @Test
        void ignoresStartReportForEarlierEpoch() {
            assertThat(
                            decide(
                                    starting,
                                    new VmInput.ReplicaStarted(STALE_REPLICA_ID, "", List.of())))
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
                                                    NOW, ALPHA_REPLICA, "no image", true),
                                            new VmEvent.PlacementTried(
                                                    NOW,
                                                    BETA,
                                                    List.of(
                                                            new PlacementRefusal(
                                                                    ALPHA, "no image", true)))),
                                    List.of(
                                            new VmAction.Release(ALPHA, EPOCH_7),
                                            new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB))));
        }

        @Test
        void backsOffAfterRepeatedFailuresEvenIfAnotherServerIsEligible() {
            var failedRepeatedly =
                    new Starting(vmThatShouldRun().withConsecutiveFailures(3), ALPHA_REPLICA);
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
            var nextReplicaId = replicaId(EPOCH_8, ALPHA, INCARNATION_2);

            assertThat(decision.events()).contains(new VmEvent.StartGranted(NOW, nextReplicaId));
            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.StartReplica(nextReplicaId, SPEC, DiskHistory.NONE));
            assertThat(ReplicaIds.current(applyEvents(RUNNING, decision.events())))
                    .contains(nextReplicaId);
        }

        @Test
        void ignoresExitOfStaleReplica() {
            assertThat(decide(RUNNING, replicaDied(STALE_REPLICA_ID))).isInstanceOf(Ignored.class);
        }

        @Test
        void doesNotRestartOnFencedServer() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            VmStateMachine.decide(
                                    RUNNING, ONLY_BETA_UP, replicaDied(ALPHA_REPLICA));

            assertThat(decision.actions())
                    .containsExactly(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
        }

        @Test
        void waitsForFencingWhenServerIsLost() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(
                                    RUNNING,
                                    new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()));

            assertThat(decision.actions())
                    .containsExactly(new VmAction.CheckIncarnation(ALPHA, INCARNATION_2));
            assertThat(applyEvents(RUNNING, decision.events())).isInstanceOf(FailingOver.class);
        }

        @Test
        void ignoresLossOfAnotherIncarnation() {
            assertThat(decide(RUNNING, new VmInput.ServerLost(ALPHA, INCARNATION_1, List.of())))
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
        void killsStaleReplicaAndKeepsCurrentOne() {
            assertThat(decide(RUNNING, new VmInput.ReplicaSeen(STALE_REPLICA_ID)))
                    .isEqualTo(
                            accepted(
                                    List.of(),
                                    List.of(new VmAction.StopReplica(STALE_REPLICA_ID, true))));
        }

        @Test
        void releasesOnlyReservationsOnOtherServers() {
            assertThat(decide(RUNNING, new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_6)))
                    .isEqualTo(accepted(List.of(), List.of(new VmAction.Release(BETA, EPOCH_6))));
            assertThat(decide(RUNNING, new VmInput.Reserved(ALPHA, INCARNATION_2, EPOCH_7)))
                    .isInstanceOf(Ignored.class);
        }

        /** A delayed {@code Release} message could remove the reservation. */
        @Test
        void keepsRenewingMemoryReservation() {
            assertThat(VmPendingActions.pendingActions(RUNNING))
                    .contains(new VmAction.Reserve(ALPHA, EPOCH_7, MEMORY_MIB));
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
                            new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()),
                            new VmInput.FenceProved(ALPHA, INCARNATION_1, LEASE_EXPIRY_PROOF),
                            new VmInput.FenceProved(BETA, INCARNATION_2, LEASE_EXPIRY_PROOF))) {
                assertThat(VmStateMachine.decide(failingOver, ONLY_BETA_UP, input))
                        .isInstanceOf(Ignored.class);
            }

            var proofInput = new VmInput.FenceProved(ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF);
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            VmStateMachine.decide(failingOver, ONLY_BETA_UP, proofInput);

            assertThat(decision.events())
                    .contains(new VmEvent.LossProved(NOW, ALPHA_REPLICA, LEASE_EXPIRY_PROOF));
            assertThat(decision.actions())
                    .containsExactly(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
        }

        @Test
        void fencingProofAlsoCoversEarlierIncarnations() {
            var decision =
                    decide(
                            failingOver,
                            new VmInput.FenceProved(ALPHA, INCARNATION_3, LEASE_EXPIRY_PROOF));

            assertThat(decision).isInstanceOf(Accepted.class);
        }

        @Test
        void staysStoppedAfterFencingWhenStopWasRequested() {
            var stopDecision =
                    (Accepted<VmEvent, VmAction>) decide(failingOver, new VmInput.Stop(true));
            var state = applyEvents(failingOver, stopDecision.events());
            var proofDecision =
                    (Accepted<VmEvent, VmAction>)
                            decide(
                                    state,
                                    new VmInput.FenceProved(
                                            ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF));

            assertThat(stopDecision.actions()).isEmpty();
            assertThat(applyEvents(state, proofDecision.events())).isInstanceOf(Stopped.class);
        }
    }

    @Nested
    class WhenBackingOff {
        private final VmState backingOff =
                new BackingOff(
                        vmThatShouldRun().withConsecutiveFailures(2),
                        ALPHA_REPLICA,
                        Duration.ofSeconds(1));

        @Test
        void restartsWhenBackoffElapses() {
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(backingOff, new VmInput.BackOffElapsed(EPOCH_7));

            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.StartReplica(
                                    replicaId(EPOCH_8, ALPHA, INCARNATION_2),
                                    SPEC,
                                    DiskHistory.NONE));
        }

        @Test
        void ignoresBackoffTimerOfEarlierEpoch() {
            assertThat(decide(backingOff, new VmInput.BackOffElapsed(EPOCH_6)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void skipsBackoffWhenServerIsFenced() {
            var proofInput = new VmInput.FenceProved(ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF);

            assertThat(VmStateMachine.decide(backingOff, ONLY_BETA_UP, proofInput))
                    .isEqualTo(
                            accepted(
                                    List.of(new VmEvent.PlacementTried(NOW, BETA, List.of())),
                                    List.of(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB))));
            assertThat(VmPendingActions.pendingActions(backingOff))
                    .contains(new VmAction.CheckIncarnation(ALPHA, INCARNATION_2));
        }

        @Test
        void triesAnotherServerAfterTooManyFailures() {
            var failedRepeatedly =
                    new BackingOff(
                            vmThatShouldRun().withConsecutiveFailures(4),
                            ALPHA_REPLICA,
                            Duration.ofSeconds(1));
            var decision =
                    (Accepted<VmEvent, VmAction>)
                            decide(failedRepeatedly, new VmInput.BackOffElapsed(EPOCH_7));

            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.Release(ALPHA, EPOCH_7),
                            new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
        }
    }

    @Nested
    class WhenStoppedOrStopping {
        @Test
        void stoppedVmReleasesLeftoverReservation() {
            assertThat(
                            decide(
                                    new Stopped(vm(DesiredState.STOPPED)),
                                    new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_7)))
                    .isEqualTo(accepted(List.of(), List.of(new VmAction.Release(BETA, EPOCH_7))));
        }

        @Test
        void releasesMemoryOnceReplicaHasStopped() {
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
                                                    NOW, ALPHA_REPLICA, "as requested", false),
                                            new VmEvent.VmStopped(NOW)),
                                    List.of(new VmAction.Release(ALPHA, EPOCH_7))));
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
    void retriesPlacementWhileNoServerIsEligible() {
        Present waiting = new Waiting(vmThatShouldRun(), List.of());

        assertThat(VmStateMachine.decide(waiting, NO_SERVERS, new VmInput.BackOffElapsed(EPOCH_7)))
                .isInstanceOf(Ignored.class);
        assertThat(VmPendingActions.pendingActions(waiting))
                .containsExactly(
                        new VmAction.ScheduleBackOffEnd(Duration.ofSeconds(2), EPOCH_7),
                        new VmAction.SchedulePriorityTimeout(VmPriority.YIELD_TIMEOUT, EPOCH_7));
        assertThat(VmStateMachine.decide(waiting, BOTH_SERVERS_UP, new VmInput.Tick()))
                .isInstanceOf(Accepted.class);
    }
}
