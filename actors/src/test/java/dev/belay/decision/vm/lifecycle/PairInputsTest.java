package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.LOCKSTEP_SPEC;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.downServer;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.memoryClaim;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.upServer;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.FencingProof;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests how the VM state machine handles inputs about a lockstep pair. The primary replica is on
 * alpha and the secondary is on beta. When the pair splits, the winner continues alone (goes solo)
 * and the loser is killed.
 */
class PairInputsTest {
    private static final Running RUNNING = new Running(lockstepVm(), ALPHA_REPLICA);

    /** A VM with a disk mirror on beta but no secondary yet. */
    private static final Running MIRRORED =
            new Running(
                    lockstepVm()
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);

    private static final Pairing PAIRING =
            new Pairing(lockstepVm(), ALPHA_REPLICA, BETA, List.of());
    private static final Syncing SYNCING =
            new Syncing(
                    lockstepVm().withGrantedEpoch(EPOCH_8),
                    ALPHA_REPLICA,
                    BETA_REPLICA,
                    SyncStage.DISKS,
                    0);
    private static final Lockstep LOCKSTEP =
            new Lockstep(
                    lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                    ALPHA_REPLICA,
                    BETA_REPLICA);
    private static final VmAction KILL_SECONDARY = new VmAction.StopReplica(BETA_REPLICA, true);
    private static final ReplicaId STALE_REPLICA_ID = replicaId(EPOCH_6, ALPHA, INCARNATION_2);
    private static final ReplicaId NEXT_REPLICA_ID =
            replicaId(EPOCH_8.next(), ALPHA, INCARNATION_2);
    private static final FencingProof POWER_OFF_PROOF =
            new FencingProof(FencingProof.Kind.AGENT, "off", NOW);

    private static Accepted<VmEvent, VmAction> assertAccepted(
            VmState state, VmDecisionContext context, VmInput input) {
        var decision = VmStateMachine.decide(state, context, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static Accepted<VmEvent, VmAction> assertAccepted(VmState state, VmInput input) {
        return assertAccepted(state, BOTH_SERVERS_UP, input);
    }

    private static void assertIgnored(VmState state, VmInput input) {
        assertThat(VmStateMachine.decide(state, BOTH_SERVERS_UP, input))
                .as("%s on %s", input, state)
                .isInstanceOf(Ignored.class);
    }

    private static VmInput serverLost(ReplicaId replicaId) {
        return new VmInput.ServerLost(replicaId.server(), replicaId.incarnation(), List.of());
    }

    private static List<VmInput> failureInputsFor(ReplicaId replicaId) {
        return List.of(
                new VmInput.ReplicaGone(replicaId, Cause.DIED, "error"),
                new VmInput.ReplicaStartFailed(replicaId, "error", true, false),
                new VmInput.DiskFailed(replicaId, "root", "EIO"),
                new VmInput.ReplicaHung(replicaId, "error"),
                serverLost(replicaId));
    }

    private static VmDecisionContext contextWithMemoryClaim(ClusterView.MemoryClaim claim) {
        return new VmDecisionContext(
                NOW,
                "witness",
                new ClusterView(
                        BOTH_SERVERS_UP.view().servers(), Optional.empty(), List.of(claim)));
    }

    @Nested
    class BeforeLockstep {
        @Test
        void secondaryYieldsCapacityToHigherPriorityVm() {
            assertThat(
                            assertAccepted(
                                            MIRRORED,
                                            contextWithMemoryClaim(memoryClaim("db", 10, 4096)),
                                            new VmInput.Tick())
                                    .events())
                    .singleElement()
                    .isInstanceOf(VmEvent.NoPeerFound.class);
        }

        @Test
        void listsRefusalsOfOtherServersSortedByName() {
            var allFull =
                    context(
                            upServer(GAMMA, INCARNATION_1, 1),
                            upServer(BETA, INCARNATION_1, 1),
                            upServer(ALPHA, INCARNATION_2, 1));

            assertThat(assertAccepted(MIRRORED, allFull, new VmInput.Tick()).events())
                    .singleElement()
                    .isInstanceOfSatisfying(
                            VmEvent.NoPeerFound.class,
                            event ->
                                    assertThat(event.refusals())
                                            .extracting(PlacementRefusal::server)
                                            .containsExactly(BETA, GAMMA));
        }

        @Test
        void ignoresRefusalFromOtherServerOrEpoch() {
            assertIgnored(
                    PAIRING,
                    new VmInput.ReservationRefused(GAMMA, EPOCH_8, RefusalReason.other("full")));
            assertIgnored(
                    PAIRING,
                    new VmInput.ReservationRefused(BETA, EPOCH_7, RefusalReason.other("full")));
            assertThat(
                            assertAccepted(
                                            PAIRING,
                                            new VmInput.ReservationRefused(
                                                    BETA, EPOCH_8, RefusalReason.other("full")))
                                    .events())
                    .containsExactly(
                            new VmEvent.NoPeerFound(
                                    NOW, List.of(new PlacementRefusal(BETA, "full", true))));
        }

        @Test
        void keepsEarlierRefusalWhenNextCandidateFails() {
            var refusal = new PlacementRefusal(BETA, "full", true);
            var pairing = new Pairing(lockstepVm(), ALPHA_REPLICA, GAMMA, List.of(refusal));
            var secondary = replicaId(EPOCH_8, GAMMA, INCARNATION_1);
            var syncing =
                    applyEvents(
                            pairing,
                            assertAccepted(
                                            pairing,
                                            new VmInput.Reserved(GAMMA, INCARNATION_1, EPOCH_8))
                                    .events());
            var decision =
                    assertAccepted(
                            syncing, new VmInput.SyncFailed(ALPHA_REPLICA, secondary, "no image"));

            assertThat(
                            VmStateMachine.vmOf(applyEvents(syncing, decision.events()))
                                    .pairingAttempts()
                                    .refusals())
                    .containsExactly(refusal, new PlacementRefusal(GAMMA, "no image", true));
        }

        @Test
        void releasesSecondaryReservationWhenPrimaryDies() {
            assertThat(
                            assertAccepted(
                                            PAIRING,
                                            new VmInput.ReplicaGone(
                                                    ALPHA_REPLICA, Cause.DIED, "error"))
                                    .actions())
                    .containsExactly(
                            new VmAction.StartReplica(
                                    replicaId(EPOCH_8, ALPHA, INCARNATION_2),
                                    LOCKSTEP_SPEC,
                                    DiskHistory.HAS_RUN),
                            new VmAction.Release(BETA, EPOCH_8));
        }

        @Test
        void keepsSecondaryReservationWhenVmStabilizes() {
            var pairing =
                    new Pairing(
                            lockstepVm().withConsecutiveFailures(1),
                            ALPHA_REPLICA,
                            BETA,
                            List.of());

            assertThat(assertAccepted(pairing, new VmInput.Stabilized(EPOCH_7)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(new VmEvent.VmStabilized(NOW, EPOCH_7)), List.of()));
        }

        @Test
        void primaryWinsWhenEitherReplicaReportsPeerLoss() {
            for (var peerLost :
                    List.of(
                            new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "no heartbeat"),
                            new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "no heartbeat"))) {
                assertThat(assertAccepted(SYNCING, peerLost).actions())
                        .containsExactly(
                                new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA), KILL_SECONDARY);
            }
            assertIgnored(
                    SYNCING, new VmInput.PeerLost(STALE_REPLICA_ID, BETA_REPLICA, "no heartbeat"));
            assertIgnored(
                    SYNCING, new VmInput.PeerLost(BETA_REPLICA, STALE_REPLICA_ID, "no heartbeat"));
        }

        @Test
        void killsSecondaryAndRestartsVmWhenPrimaryDies() {
            assertThat(
                            assertAccepted(
                                            SYNCING,
                                            new VmInput.ReplicaGone(
                                                    ALPHA_REPLICA, Cause.DIED, "error"))
                                    .actions())
                    .containsExactly(
                            KILL_SECONDARY,
                            new VmAction.StartReplica(
                                    NEXT_REPLICA_ID, LOCKSTEP_SPEC, DiskHistory.HAS_RUN));
        }

        @Test
        void primaryGoesSoloWhenItHangsDuringSync() {
            assertThat(
                            assertAccepted(
                                            SYNCING,
                                            new VmInput.ReplicaHung(ALPHA_REPLICA, "timed out"))
                                    .actions())
                    .containsExactly(
                            new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA), KILL_SECONDARY);
        }
    }

    @Nested
    class Timers {

        @Test
        void schedulesRetryAfterFailureOrRefusal() {
            var refusals = List.of(new PlacementRefusal(BETA, "full", true));
            for (var vm :
                    List.of(
                            lockstepVm().withPairingAttempts(1, List.of()),
                            lockstepVm().withPairingAttempts(0, refusals))) {
                assertThat(VmPendingActions.pendingActions(new Running(vm, ALPHA_REPLICA)))
                        .contains(
                                new VmAction.ScheduleBackOffEnd(
                                        Duration.ofMillis(
                                                vm.pairingAttempts().failures() == 1 ? 250 : 1000),
                                        EPOCH_7));
            }
        }

        @Test
        void schedulesRetryOnlyIfAttemptFailedAndPeerIsNeeded() {
            var unreachable = List.of(new PlacementRefusal(BETA, "not responding", false));
            for (var vm :
                    List.of(
                            lockstepVm(),
                            lockstepVm().withPairingAttempts(0, unreachable),
                            lockstepVm()
                                    .withLevel(ProtectionLevel.RESTART)
                                    .withPairingAttempts(0, unreachable),
                            lockstepVm().withMirror(BETA_REPLICA).withPairingAttempts(1, List.of()),
                            lockstepVm()
                                    .withDesiredState(DesiredState.STOPPED, false)
                                    .withPairingAttempts(1, List.of()))) {
                assertThat(VmPendingActions.pendingActions(new Running(vm, ALPHA_REPLICA)))
                        .doesNotHaveAnyElementsOfTypes(VmAction.ScheduleBackOffEnd.class);
            }
        }

        @Test
        void schedulesFailureCountResetAfterEarlierPairFailed() {
            var scheduleReset =
                    new VmAction.ScheduleFailureCountReset(Duration.ofSeconds(60), EPOCH_8);
            var newPair =
                    new Lockstep(
                            LOCKSTEP.vm().withPairingAttempts(1, List.of()),
                            ALPHA_REPLICA,
                            BETA_REPLICA);

            assertThat(VmPendingActions.pendingActions(newPair)).contains(scheduleReset);
            assertThat(assertAccepted(newPair, new VmInput.Stabilized(EPOCH_8)).events())
                    .containsExactly(new VmEvent.VmStabilized(NOW, EPOCH_8));
            assertIgnored(newPair, new VmInput.Stabilized(EPOCH_7));
            assertThat(VmPendingActions.pendingActions(LOCKSTEP)).doesNotContain(scheduleReset);
            assertIgnored(LOCKSTEP, new VmInput.Stabilized(EPOCH_8));
        }
    }

    @Nested
    class InLockstep {
        @Test
        void survivorWinsWhenEitherReplicaFails() {
            for (var failure : failureInputsFor(ALPHA_REPLICA)) {
                assertThat(assertAccepted(LOCKSTEP, failure).actions())
                        .contains(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
            }
            for (var failure : failureInputsFor(BETA_REPLICA)) {
                assertThat(assertAccepted(LOCKSTEP, failure).actions())
                        .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
            }
        }

        @Test
        void ignoresFailuresOfStaleOrUnrelatedReplicas() {
            failureInputsFor(replicaId(EPOCH_6, ALPHA, INCARNATION_1))
                    .forEach(failure -> assertIgnored(LOCKSTEP, failure));
            failureInputsFor(replicaId(EPOCH_6, GAMMA, INCARNATION_1))
                    .forEach(failure -> assertIgnored(LOCKSTEP, failure));
            assertIgnored(LOCKSTEP, new VmInput.GuestPanicked(STALE_REPLICA_ID));
        }

        /**
         * A graceful stop first splits the pair. The winner must be on a server that is up, because
         * it has to receive the stop command.
         */
        @Test
        void primaryWinsOnStopUnlessItsServerIsDown() {
            var stop = new VmInput.Stop(false);

            assertThat(assertAccepted(LOCKSTEP, stop).actions())
                    .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
            assertThat(assertAccepted(LOCKSTEP, ONLY_BETA_UP, stop).actions())
                    .contains(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
            var bothDown =
                    context(downServer(ALPHA, INCARNATION_2), downServer(BETA, INCARNATION_1));
            assertThat(assertAccepted(LOCKSTEP, bothDown, stop))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(
                                            new VmEvent.DesiredStateChanged(
                                                    NOW, DesiredState.STOPPED, false)),
                                    List.of()));
        }

        @Test
        void checksPrimaryIncarnationWhenBothServersAreLost() {
            var bothDown =
                    context(downServer(ALPHA, INCARNATION_2), downServer(BETA, INCARNATION_1));

            assertThat(assertAccepted(LOCKSTEP, bothDown, serverLost(ALPHA_REPLICA)).actions())
                    .containsExactly(
                            KILL_SECONDARY, new VmAction.CheckIncarnation(ALPHA, INCARNATION_2));
        }
    }

    /**
     * The VM's state tracks the losing replica for as long as that replica may be running (safety
     * rule 14).
     */
    @Nested
    class LoserTermination {
        private final VmState unpaired =
                new Running(
                        lockstepVm().withGrantedEpoch(EPOCH_8).withTerminatingReplica(BETA_REPLICA),
                        ALPHA_REPLICA);
        private final VmEvent loserEnded = new VmEvent.LoserEnded(NOW, BETA_REPLICA, "ServerLost");

        @Test
        void stopsTrackingLoserOnlyWhenItsServerIsLost() {
            assertThat(assertAccepted(unpaired, serverLost(BETA_REPLICA)).events())
                    .containsExactly(loserEnded);
            assertIgnored(unpaired, serverLost(replicaId(EPOCH_8, GAMMA, INCARNATION_1)));
            assertIgnored(unpaired, serverLost(replicaId(EPOCH_8, BETA, INCARNATION_2)));
        }

        /** Lease expiry is not enough in these states, because the loser may outlive its lease. */
        @Test
        void vmGoingSoloOrStoppingTracksLoserUntilServerIsPoweredOff() {
            var vm = lockstepVm().withGrantedEpoch(EPOCH_8).withTerminatingReplica(BETA_REPLICA);
            for (var state :
                    List.of(
                            new GoingSolo(vm, ALPHA_REPLICA, BETA_REPLICA),
                            new Stopping(vm, ALPHA_REPLICA, false, false))) {
                assertIgnored(state, serverLost(BETA_REPLICA));
                assertIgnored(
                        state, new VmInput.FenceProved(BETA, INCARNATION_1, LEASE_EXPIRY_PROOF));
                assertThat(
                                assertAccepted(
                                                state,
                                                new VmInput.FenceProved(
                                                        BETA, INCARNATION_1, POWER_OFF_PROOF))
                                        .events())
                        .hasOnlyElementsOfType(VmEvent.LoserEnded.class);
            }
        }
    }
}
