package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.FAILOVER_DISARMED;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.LOCKSTEP_SPEC;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.PAIR_ADDRESS;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.downServer;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.upServer;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.Failover;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.JournalGuard;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests a VM at level SYSTEM (lockstep). The primary runs on alpha at epoch 7, and the secondary on
 * beta at epoch 8. When the pair splits, the winner continues alone ("goes solo") and the loser is
 * killed.
 */
class VmLockstepTest {
    private static final Running RUNNING = new Running(lockstepVm(), ALPHA_REPLICA);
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
    private static final VmAction KILL_PRIMARY = new VmAction.StopReplica(ALPHA_REPLICA, true);

    private static Accepted<VmEvent, VmAction> assertAccepted(
            VmState state, VmDecisionContext context, VmInput input) {
        var decision = VmStateMachine.decide(state, context, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return applyEvents(state, assertAccepted(state, context, input).events());
    }

    private static VmState stateAfter(VmState state, VmInput input) {
        return stateAfter(state, BOTH_SERVERS_UP, input);
    }

    private static VmInput serverLost(ReplicaId replicaId) {
        return new VmInput.ServerLost(replicaId.server(), replicaId.incarnation(), List.of());
    }

    @Nested
    class InitialSync {
        @Test
        void secondaryReservesTwiceTheVmMemoryAndQemuItself() {
            assertThat(assertAccepted(RUNNING, BOTH_SERVERS_UP, new VmInput.Tick()))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(new VmEvent.PairingTried(NOW, BETA, List.of())),
                                    List.of(
                                            new VmAction.Reserve(
                                                    BETA, EPOCH_8, Samples.SECONDARY_MIB))));
        }

        @Test
        void grantsEpochToSecondaryOnlyIfServerIncarnationIsUnchanged() {
            var granted = new VmEvent.PairGranted(NOW, ALPHA_REPLICA, BETA_REPLICA);
            assertThat(
                            assertAccepted(
                                    PAIRING,
                                    BOTH_SERVERS_UP,
                                    new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_8)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(granted),
                                    List.of(
                                            new VmAction.PrepareSecondary(
                                                    BETA_REPLICA,
                                                    ALPHA_REPLICA,
                                                    PairPurpose.LOCKSTEP,
                                                    LOCKSTEP_SPEC,
                                                    DiskHistory.HAS_RUN))));
            assertThat(granted.guards())
                    .containsExactly(new JournalGuard.Grants(BETA, INCARNATION_1));
        }

        @Test
        void startsSyncWhenSecondaryIsReady() {
            assertThat(
                            assertAccepted(
                                    SYNCING,
                                    BOTH_SERVERS_UP,
                                    new VmInput.SecondaryReady(BETA_REPLICA, PAIR_ADDRESS)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(
                                            new VmAction.StartSync(
                                                    ALPHA_REPLICA, BETA_REPLICA, PAIR_ADDRESS))));
        }

        /** An interrupted sync may have left the guest paused, and going solo resumes it. */
        @Test
        void primaryGoesSoloAfterLosingPeerDuringSync() {
            var peerLost = new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "QEMU hangs");
            assertThat(assertAccepted(SYNCING, BOTH_SERVERS_UP, peerLost).actions())
                    .containsExactly(
                            new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA), KILL_SECONDARY);
            var goingSolo = stateAfter(SYNCING, peerLost);
            assertThat(goingSolo).isInstanceOf(GoingSolo.class);
            assertThat(VmPendingActions.pendingActions(goingSolo))
                    .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
        }

        /**
         * Lockstep is committed only after both servers have confirmed the sync (safety rule 22).
         */
        @Test
        void asksSecondaryToConfirmWhenPrimaryCompletesSync() {
            assertThat(
                            assertAccepted(
                                    SYNCING,
                                    BOTH_SERVERS_UP,
                                    new VmInput.SyncCompleted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(
                                            new VmAction.AwaitSync(BETA_REPLICA, ALPHA_REPLICA),
                                            new VmAction.ScheduleSyncTimeout(
                                                    Duration.ofSeconds(10), EPOCH_8))));
        }

        /**
         * The pending actions are resent, so the primary reports its completed sync again. That
         * report triggers another request for the secondary's confirmation.
         */
        @Test
        void asksSecondaryAgainWhenConfirmationIsLost() {
            var ready = new VmInput.SecondaryReady(BETA_REPLICA, PAIR_ADDRESS);
            var syncCompleted = new VmInput.SyncCompleted(ALPHA_REPLICA, BETA_REPLICA, List.of());
            assertThat(VmPendingActions.pendingActions(SYNCING))
                    .contains(
                            new VmAction.PrepareSecondary(
                                    BETA_REPLICA,
                                    ALPHA_REPLICA,
                                    PairPurpose.LOCKSTEP,
                                    LOCKSTEP_SPEC,
                                    DiskHistory.HAS_RUN));
            for (int attempt = 0; attempt < 2; attempt++) {
                assertThat(assertAccepted(SYNCING, BOTH_SERVERS_UP, ready).actions())
                        .contains(
                                new VmAction.StartSync(ALPHA_REPLICA, BETA_REPLICA, PAIR_ADDRESS));
                assertThat(assertAccepted(SYNCING, BOTH_SERVERS_UP, syncCompleted).actions())
                        .contains(new VmAction.AwaitSync(BETA_REPLICA, ALPHA_REPLICA));
            }
        }

        @Test
        void dropsSecondaryThatDoesNotConfirmInTime() {
            var decision =
                    assertAccepted(SYNCING, BOTH_SERVERS_UP, new VmInput.SyncTimedOut(EPOCH_8));
            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA), KILL_SECONDARY);
            var goingSolo = (GoingSolo) applyEvents(SYNCING, decision.events());
            assertThat(goingSolo.vm().upToDateServers()).containsExactly(ALPHA);
            var unpaired =
                    stateAfter(
                            goingSolo,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(VmExplanation.of(unpaired, BOTH_SERVERS_UP.view()))
                    .contains("beta: the second server did not confirm within 10 s");
            var cleanedUp =
                    stateAfter(unpaired, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
            assertThat(stateAfter(cleanedUp, new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOf(Pairing.class);
        }

        @Test
        void ignoresStaleTimeoutAndConfirmation() {
            var newSecondary =
                    new ReplicaId(ALPHA_REPLICA.vm(), EPOCH_8.next(), BETA, INCARNATION_1);
            var syncing =
                    new Syncing(
                            lockstepVm().withGrantedEpoch(EPOCH_8.next()),
                            ALPHA_REPLICA,
                            newSecondary,
                            SyncStage.LOCKSTEP,
                            100);
            assertThat(
                            VmStateMachine.decide(
                                    syncing, BOTH_SERVERS_UP, new VmInput.SyncTimedOut(EPOCH_8)))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            VmStateMachine.decide(
                                    syncing,
                                    BOTH_SERVERS_UP,
                                    new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA)))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            VmStateMachine.decide(
                                    LOCKSTEP, BOTH_SERVERS_UP, new VmInput.SyncTimedOut(EPOCH_8)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void bothDiskCopiesAreUpToDateInLockstep() {
            var state =
                    (Lockstep)
                            stateAfter(
                                    SYNCING,
                                    new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA));
            assertThat(state.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            assertThat(VmExplanation.protection(state, BOTH_SERVERS_UP.view()))
                    .isEqualTo(Protection.PROTECTED);
        }

        /**
         * Once notified, the two replicas can keep each other running without leases. If the
         * notification waited for the next periodic check, the VM would lack that protection in the
         * meantime.
         */
        @Test
        void notifiesBothReplicasAsSoonAsLockstepIsCommitted() {
            assertThat(
                            assertAccepted(
                                            SYNCING,
                                            BOTH_SERVERS_UP,
                                            new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA))
                                    .actions())
                    .contains(
                            new VmAction.CheckRunningInLockstep(ALPHA_REPLICA, BETA_REPLICA),
                            new VmAction.CheckRunningInLockstep(BETA_REPLICA, ALPHA_REPLICA));
        }

        @Test
        void ignoresConfirmationAfterServerLoss() {
            assertThat(
                            VmStateMachine.decide(
                                    SYNCING,
                                    ONLY_BETA_UP,
                                    new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void ignoresReportsAboutEarlierPair() {
            var newSecondary =
                    new ReplicaId(ALPHA_REPLICA.vm(), EPOCH_8.next(), BETA, INCARNATION_1);
            var vm = lockstepVm().withGrantedEpoch(EPOCH_8.next());
            assertThat(
                            VmStateMachine.decide(
                                    new Syncing(
                                            vm, ALPHA_REPLICA, newSecondary, SyncStage.DISKS, 0),
                                    BOTH_SERVERS_UP,
                                    new VmInput.SyncCompleted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            VmStateMachine.decide(
                                    new GoingSolo(vm, ALPHA_REPLICA, newSecondary),
                                    BOTH_SERVERS_UP,
                                    new VmInput.SoloStarted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            VmStateMachine.decide(
                                    new Lockstep(vm, ALPHA_REPLICA, newSecondary),
                                    BOTH_SERVERS_UP,
                                    new VmInput.PeerLost(
                                            ALPHA_REPLICA, BETA_REPLICA, "no heartbeat")))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void recordsOnlySignificantProgress() {
            var syncingDisks = stateAfter(SYNCING, syncAdvanced(SyncStage.DISKS, 10));
            assertThat(syncingDisks)
                    .isEqualTo(
                            new Syncing(
                                    SYNCING.vm(),
                                    ALPHA_REPLICA,
                                    BETA_REPLICA,
                                    SyncStage.DISKS,
                                    10));
            var enteringLockstep = stateAfter(syncingDisks, syncAdvanced(SyncStage.LOCKSTEP, 0));
            assertThat(enteringLockstep)
                    .isEqualTo(
                            new Syncing(
                                    SYNCING.vm(),
                                    ALPHA_REPLICA,
                                    BETA_REPLICA,
                                    SyncStage.LOCKSTEP,
                                    0));
            assertThat(
                            VmStateMachine.decide(
                                    SYNCING, BOTH_SERVERS_UP, syncAdvanced(SyncStage.DISKS, 9)))
                    .isInstanceOf(Ignored.class);
            assertThat(
                            VmStateMachine.decide(
                                    syncingDisks,
                                    BOTH_SERVERS_UP,
                                    syncAdvanced(SyncStage.DISKS, 100)))
                    .as("completion is not recorded, because the next stage follows immediately")
                    .isInstanceOf(Ignored.class);
            assertThat(
                            VmStateMachine.decide(
                                    enteringLockstep,
                                    BOTH_SERVERS_UP,
                                    syncAdvanced(SyncStage.LOCKSTEP, 50)))
                    .as("progress is not recorded while the guest is paused")
                    .isInstanceOf(Ignored.class);
        }

        private static VmInput syncAdvanced(SyncStage stage, int percent) {
            return new VmInput.SyncAdvanced(ALPHA_REPLICA, BETA_REPLICA, stage, percent);
        }

        @Test
        void retriesFailedSyncAfterBackoff() {
            var state =
                    stateAfter(
                            SYNCING,
                            new VmInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "disk full"));
            assertThat(state).isInstanceOf(Running.class);
            assertThat(VmStateMachine.decide(state, BOTH_SERVERS_UP, new VmInput.Tick()))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(
                                            new VmAction.ScheduleBackOffEnd(
                                                    Duration.ofMillis(250), EPOCH_8))));
            assertThat(VmExplanation.of(state, BOTH_SERVERS_UP.view())).contains("beta: disk full");
            // The previous secondary must terminate before the retry.
            assertThat(stateAfter(state, new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOf(Running.class);
            var cleanedUp =
                    stateAfter(state, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
            assertThat(stateAfter(cleanedUp, new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOf(Pairing.class);
        }

        /**
         * A pair can break after a successful sync, for example in a failover. A long backoff would
         * then leave the VM unprotected against the next failure.
         */
        @Test
        void repeatedlyBrokenPairIsRecreatedWithinSeconds() {
            VmState state = SYNCING;
            for (int cycle = 0; cycle < 8; cycle++) {
                state =
                        new Syncing(
                                ((VmState.Present) state).vm(),
                                ALPHA_REPLICA,
                                BETA_REPLICA,
                                SyncStage.LOCKSTEP,
                                0);
                state = stateAfter(state, new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA));
                state =
                        stateAfter(
                                state,
                                new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "QEMU hangs"));
                var decision =
                        assertAccepted(
                                state,
                                BOTH_SERVERS_UP,
                                new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
                assertThat(decision.actions())
                        .filteredOn(VmAction.ScheduleBackOffEnd.class::isInstance)
                        .singleElement()
                        .extracting(action -> ((VmAction.ScheduleBackOffEnd) action).delay())
                        .satisfies(delay -> assertThat(delay.toMillis()).isBetween(250L, 4000L));
                state = applyEvents(state, decision.events());
            }
        }

        @Test
        void triesThirdServerBeforeRetryingFailedServer() {
            var threeServers =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            upServer(BETA, INCARNATION_1, 8192),
                            upServer(GAMMA, INCARNATION_1, 4096));
            var state =
                    stateAfter(
                            stateAfter(
                                    SYNCING,
                                    threeServers,
                                    new VmInput.ReplicaStartFailed(
                                            BETA_REPLICA, "no image", true, true)),
                            threeServers,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(stateAfter(state, threeServers, new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOfSatisfying(
                            Pairing.class,
                            pairing -> assertThat(pairing.candidate()).isEqualTo(GAMMA));
        }

        @Test
        void primaryGoesSoloWhenSecondaryDiesDuringSync() {
            var decision =
                    assertAccepted(
                            SYNCING,
                            BOTH_SERVERS_UP,
                            new VmInput.ReplicaGone(BETA_REPLICA, Cause.DIED, "crashed"));
            assertThat(decision.actions())
                    .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
            var state = (GoingSolo) applyEvents(SYNCING, decision.events());
            assertThat(state.winner()).isEqualTo(ALPHA_REPLICA);
            assertThat(state.vm().terminatingReplicas()).isEmpty();
            assertThat(state.vm().upToDateServers()).containsExactly(ALPHA);
        }

        /**
         * A secondary is unusable until its sync has been committed as complete (safety rule 22).
         * {@code DeadlineExtensionExpired} means that the secondary can no longer keep the primary
         * running without a lease.
         */
        @Test
        void secondaryDoesNotTakeOverDuringSync() {
            var decision = assertAccepted(SYNCING, BOTH_SERVERS_UP, serverLost(ALPHA_REPLICA));
            assertThat(decision.actions())
                    .contains(KILL_SECONDARY)
                    .noneMatch(VmAction.GoSolo.class::isInstance);
            var unpaired =
                    stateAfter(
                            applyEvents(SYNCING, decision.events()),
                            ONLY_BETA_UP,
                            new VmInput.DeadlineExtensionExpired(BETA_REPLICA));
            var fenced =
                    stateAfter(
                            unpaired,
                            ONLY_BETA_UP,
                            new VmInput.FenceProved(ALPHA, INCARNATION_2, Samples.POWER_OFF_PROOF));
            assertThat(fenced)
                    .isInstanceOfSatisfying(
                            VmState.Waiting.class,
                            waiting ->
                                    assertThat(waiting.refusals())
                                            .extracting(PlacementRefusal::reason)
                                            .contains(
                                                    "its disk copy is outdated, and up-to-date disks are only on alpha"));
        }

        @Test
        void doesNotPairWhileFailoverIsDisarmed() {
            var state = stateAfter(RUNNING, FAILOVER_DISARMED, new VmInput.Tick());
            assertThat(state).isInstanceOf(Running.class);
            assertThat(VmExplanation.of(state, FAILOVER_DISARMED.view()))
                    .contains("disarmed until");
        }

        /**
         * The cluster view can lag, so alpha might be missing from it. The two servers' QEMU
         * versions then cannot be compared.
         */
        @Test
        void doesNotPairWhilePrimaryServerIsUnknown() {
            var withoutAlpha = context(upServer(BETA, INCARNATION_1, 4096));
            var state = stateAfter(RUNNING, withoutAlpha, new VmInput.Tick());
            assertThat(state).isInstanceOf(Running.class);
            assertThat(VmExplanation.of(state, withoutAlpha.view()))
                    .contains("alpha: the VM is running there", "not known yet");
            assertThat(stateAfter(state, BOTH_SERVERS_UP, new VmInput.Tick()))
                    .isInstanceOf(Pairing.class);
        }

        @Test
        void explainsWhyNoServerIsEligible() {
            var lowMemory =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            upServer(BETA, INCARNATION_1, 2047));
            assertThat(stateAfter(RUNNING, lowMemory, new VmInput.Tick()))
                    .as("falls back to a mirror")
                    .isInstanceOf(Pairing.class);
            var mirrored =
                    RUNNING.vm()
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA);
            var state =
                    stateAfter(new Running(mirrored, ALPHA_REPLICA), lowMemory, new VmInput.Tick());
            assertThat(VmStateMachine.decide(state, lowMemory, new VmInput.Tick()))
                    .isInstanceOf(Ignored.class);
            assertThat(VmExplanation.of(state, lowMemory.view()))
                    .contains("beta: only 2047 MiB of 8192", "2180 MiB needed");
            assertThat(VmExplanation.protection(state, lowMemory.view()))
                    .isEqualTo(Protection.DEGRADED);
        }
    }

    @Nested
    class ReplicaFailure {
        @Test
        void secondaryTakesOverWhenPrimaryDies() {
            var decision =
                    assertAccepted(
                            LOCKSTEP,
                            BOTH_SERVERS_UP,
                            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.DIED, "crashed"));
            assertThat(decision.actions())
                    .startsWith(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA))
                    .contains(KILL_PRIMARY);
            var state = (GoingSolo) applyEvents(LOCKSTEP, decision.events());
            assertThat(state.winner()).isEqualTo(BETA_REPLICA);
            assertThat(state.vm().upToDateServers()).containsExactly(BETA);
        }

        @Test
        void takeoverProducesFailoverReport() {
            var goingSolo = stateAfter(LOCKSTEP, serverLost(ALPHA_REPLICA));
            var state =
                    stateAfter(
                            goingSolo,
                            ONLY_BETA_UP,
                            new VmInput.SoloStarted(
                                    BETA_REPLICA,
                                    ALPHA_REPLICA,
                                    List.of(new VmInput.Timing("promoted", 40))));
            var report = ((Running) state).vm().failoverReports().getLast();
            assertThat(report.from()).isEqualTo(ALPHA);
            assertThat(report.to()).contains(BETA);
            assertThat(report.steps())
                    .extracting(Failover.Step::description)
                    .contains("promoted", "resumed on beta with memory intact");
        }

        @Test
        void primaryGoesSoloWhenSecondaryHangs() {
            assertThat(stateAfter(LOCKSTEP, new VmInput.ReplicaHung(BETA_REPLICA, "timed out")))
                    .isInstanceOfSatisfying(
                            GoingSolo.class,
                            goingSolo -> assertThat(goingSolo.winner()).isEqualTo(ALPHA_REPLICA));
        }

        @Test
        void firstReplicaToReportPeerLossWins() {
            var goingSolo =
                    stateAfter(
                            LOCKSTEP,
                            new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "no heartbeat"));
            assertThat(((GoingSolo) goingSolo).winner()).isEqualTo(BETA_REPLICA);
            assertThat(
                            VmStateMachine.decide(
                                    goingSolo,
                                    BOTH_SERVERS_UP,
                                    new VmInput.PeerLost(
                                            ALPHA_REPLICA, BETA_REPLICA, "no heartbeat")))
                    .isInstanceOf(Ignored.class);
        }

        /**
         * An unreachable replica could not receive the command to take over. Choosing it as the
         * winner would also mark the reachable replica's disks as outdated.
         */
        @Test
        void unreachableReplicaIsNotChosenAsWinner() {
            var betaUnreachable =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            new ServerView(
                                    BETA,
                                    INCARNATION_1,
                                    true,
                                    false,
                                    false,
                                    false,
                                    false,
                                    4096,
                                    8192,
                                    Optional.empty(),
                                    Optional.of(Samples.QEMU)));
            assertThat(VmStateMachine.decide(LOCKSTEP, betaUnreachable, serverLost(ALPHA_REPLICA)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void bothCopiesStayUpToDateWhenBothServersAreLost() {
            var bothDown =
                    context(downServer(ALPHA, INCARNATION_2), downServer(BETA, INCARNATION_1));
            var failingOver =
                    (VmState.FailingOver) stateAfter(LOCKSTEP, bothDown, serverLost(ALPHA_REPLICA));
            assertThat(failingOver.lostReplica()).isEqualTo(ALPHA_REPLICA);
            assertThat(failingOver.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            assertThat(failingOver.vm().terminatingReplicas()).containsExactly(BETA_REPLICA);
        }

        @Test
        void stopsPanickedGuestForRestart() {
            assertThat(stateAfter(LOCKSTEP, new VmInput.GuestPanicked(ALPHA_REPLICA)))
                    .isInstanceOfSatisfying(
                            VmState.Stopping.class,
                            stopping -> assertThat(stopping.replicaId()).isEqualTo(ALPHA_REPLICA));
        }

        @Test
        void vmRestartsFromWinnersDiskWhenWinnerDies() {
            var goingSolo = stateAfter(LOCKSTEP, serverLost(ALPHA_REPLICA));
            var state =
                    stateAfter(
                            goingSolo,
                            ONLY_BETA_UP,
                            new VmInput.ReplicaGone(BETA_REPLICA, Cause.DIED, "crashed"));
            assertThat(ReplicaIds.current(state).orElseThrow().server()).isEqualTo(BETA);
            assertThat(VmStateMachine.vmOf(state).upToDateServers()).containsExactly(BETA);
        }

        @Test
        void repeatsKillUntilLoserTerminates() {
            var goingSolo =
                    stateAfter(
                            LOCKSTEP,
                            new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "no heartbeat"));
            assertThat(VmPendingActions.pendingActions(goingSolo)).contains(KILL_PRIMARY);
            var loserTerminated =
                    stateAfter(
                            goingSolo, new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, ""));
            assertThat(VmPendingActions.pendingActions(loserTerminated))
                    .doesNotContain(KILL_PRIMARY);
        }

        @Test
        void deletionWaitsForLoserToTerminate() {
            var vm =
                    lockstepVm()
                            .withDesiredState(DesiredState.STOPPED, false)
                            .withTerminatingReplica(BETA_REPLICA);
            var deleting = stateAfter(new VmState.Stopped(vm), new VmInput.Delete(false));
            assertThat(deleting).isInstanceOf(VmState.Stopped.class);
            assertThat(
                            stateAfter(
                                    deleting,
                                    new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, "")))
                    .isEqualTo(
                            new VmState.Absent(EPOCH_7, DiskChange.orphanedDisksAfterDeletion(vm)));
        }

        /**
         * A delayed command can make the primary sync with a secondary that the state machine has
         * already dropped.
         */
        @Test
        void primaryGoesSoloAfterSyncingWithAbandonedSecondary() {
            var abandonedSecondary =
                    new ReplicaId(ALPHA_REPLICA.vm(), EPOCH_8, BETA, INCARNATION_1);
            assertThat(
                            assertAccepted(
                                    new Running(
                                            lockstepVm().withGrantedEpoch(EPOCH_8), ALPHA_REPLICA),
                                    BOTH_SERVERS_UP,
                                    new VmInput.SyncCompleted(
                                            ALPHA_REPLICA, abandonedSecondary, List.of())))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(
                                            new VmAction.GoSolo(
                                                    ALPHA_REPLICA, abandonedSecondary))));
        }
    }

    @Nested
    class Requests {
        @Test
        void switchoverForcesCheckpointThenPromotesSecondary() {
            assertThat(assertAccepted(LOCKSTEP, BOTH_SERVERS_UP, new VmInput.Switchover()))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(
                                            new VmAction.ForceCheckpoint(
                                                    ALPHA_REPLICA, BETA_REPLICA, true),
                                            new VmAction.ScheduleHandOver(
                                                    Duration.ofSeconds(1),
                                                    ALPHA_REPLICA,
                                                    BETA_REPLICA,
                                                    true))));
            assertThat(
                            stateAfter(
                                    LOCKSTEP,
                                    new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, true)))
                    .isInstanceOfSatisfying(
                            GoingSolo.class,
                            goingSolo -> assertThat(goingSolo.winner()).isEqualTo(BETA_REPLICA));
            var oldSecondary = new ReplicaId(ALPHA_REPLICA.vm(), EPOCH_7, BETA, INCARNATION_1);
            assertThat(
                            VmStateMachine.decide(
                                    LOCKSTEP,
                                    BOTH_SERVERS_UP,
                                    new VmInput.SwitchoverReady(ALPHA_REPLICA, oldSecondary, true)))
                    .as("delayed handover of an earlier pair")
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void switchoverSkipsCheckpointWhenPrimaryIsDown() {
            assertThat(stateAfter(LOCKSTEP, ONLY_BETA_UP, new VmInput.Switchover()))
                    .isInstanceOf(GoingSolo.class);
        }

        @Test
        void switchoverRequiresSecondary() {
            assertThat(VmStateMachine.decide(RUNNING, BOTH_SERVERS_UP, new VmInput.Switchover()))
                    .isInstanceOfSatisfying(
                            Rejected.class,
                            rejected -> assertThat(rejected.reason()).isEqualTo(Reason.CONFLICT));
        }

        /** The level may have changed since the replica was started. */
        @Test
        void sendsCurrentProtectionLevelToServer() {
            var running = new Running(lockstepVm().withGrantedEpoch(EPOCH_8), ALPHA_REPLICA);
            assertThat(VmPendingActions.pendingActions(running))
                    .contains(
                            new VmAction.CheckRunningAsOnlyCopy(
                                    ALPHA_REPLICA, ProtectionLevel.SYSTEM, EPOCH_8));
            var lowered =
                    stateAfter(running, new VmInput.SetProtectionLevel(ProtectionLevel.RESTART));
            assertThat(VmPendingActions.pendingActions(lowered))
                    .contains(
                            new VmAction.CheckRunningAsOnlyCopy(
                                    ALPHA_REPLICA, ProtectionLevel.RESTART, EPOCH_8));
        }

        @Test
        void loweringLevelKeepsPrimary() {
            var goingSolo =
                    (GoingSolo)
                            stateAfter(
                                    LOCKSTEP,
                                    new VmInput.SetProtectionLevel(ProtectionLevel.RESTART));
            assertThat(goingSolo.winner()).isEqualTo(ALPHA_REPLICA);
            var state =
                    stateAfter(
                            goingSolo,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(VmStateMachine.vmOf(state).failoverReports()).isEmpty();
            assertThat(VmStateMachine.decide(state, BOTH_SERVERS_UP, new VmInput.Tick()))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void gracefulStopSplitsPairFirst() {
            var goingSolo = stateAfter(LOCKSTEP, new VmInput.Stop(false));
            assertThat(
                            stateAfter(
                                    goingSolo,
                                    new VmInput.SoloStarted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .isInstanceOfSatisfying(
                            VmState.Stopping.class,
                            stopping -> assertThat(stopping.kill()).isFalse());
        }

        @Test
        void forcedStopKillsBothReplicas() {
            var decision = assertAccepted(LOCKSTEP, BOTH_SERVERS_UP, new VmInput.Stop(true));
            assertThat(decision.actions()).contains(KILL_PRIMARY, KILL_SECONDARY);
        }

        @Test
        void lockstepRejectsSharedDisk() {
            var spec =
                    SPEC.withDisks(
                                    List.of(
                                            new dev.belay.model.spec.DiskSpec(
                                                    "root",
                                                    dev.belay.model.spec.DiskKind.SHARED,
                                                    Optional.of("/srv/web.raw"),
                                                    "raw",
                                                    0)))
                            .withLevel(ProtectionLevel.SYSTEM);
            assertThat(
                            VmStateMachine.decide(
                                    VmEventHandler.INITIAL_STATE,
                                    BOTH_SERVERS_UP,
                                    new VmInput.Create(spec, true)))
                    .isInstanceOfSatisfying(
                            Rejected.class,
                            rejected ->
                                    assertThat(rejected.message())
                                            .contains("disk 'root' is SHARED"));
        }

        @Test
        void lockstepRejectsSecureBootIfNoServerSupportsIt() {
            var spec = SPEC.withFirmware(dev.belay.model.spec.Firmware.UEFI_SECURE);
            assertThat(VmLevels.unsupportedReason(spec.withLevel(ProtectionLevel.COMPONENT)))
                    .isEmpty();
            assertThat(
                            VmStateMachine.decide(
                                    VmEventHandler.INITIAL_STATE,
                                    BOTH_SERVERS_UP,
                                    new VmInput.Create(
                                            spec.withLevel(ProtectionLevel.SYSTEM), true)))
                    .isInstanceOfSatisfying(
                            Rejected.class,
                            rejected ->
                                    assertThat(rejected.message())
                                            .contains("does not support Secure Boot"));
        }

        @Test
        void componentProtectionLevelRequiresTwoServers() {
            var spec = SPEC.withLevel(ProtectionLevel.COMPONENT);
            var onlyOnAlpha =
                    spec.withPlacement(
                            new dev.belay.model.spec.Placement(
                                    List.of(ALPHA), List.of(), List.of()));
            assertThat(
                            VmStateMachine.decide(
                                    VmEventHandler.INITIAL_STATE,
                                    BOTH_SERVERS_UP,
                                    new VmInput.Create(onlyOnAlpha, true)))
                    .isInstanceOfSatisfying(
                            Rejected.class,
                            rejected ->
                                    assertThat(rejected.message())
                                            .contains("COMPONENT", "two servers"));
        }
    }

    @Nested
    class Disks {
        /** The guest may have written to the disks on alpha. */
        @Test
        void failedFirstStartPinsVmToServerWhenGuestMayHaveRun() {
            var starting =
                    new VmState.Starting(
                            Vm.create(LOCKSTEP_SPEC, DesiredState.RUNNING, Epoch.NONE)
                                    .withGrantedEpoch(EPOCH_7)
                                    .withUpToDateDisksOn(ALPHA),
                            ALPHA_REPLICA);
            var state =
                    stateAfter(
                            starting,
                            new VmInput.ReplicaStartFailed(
                                    ALPHA_REPLICA, "timed out", true, false));
            assertThat(VmStateMachine.vmOf(state).upToDateServers()).isEqualTo(Set.of(ALPHA));
            assertThat(state).isInstanceOf(VmState.Waiting.class);
        }

        /**
         * A start can fail before the guest runs, for example on a server that lacks the disk
         * image.
         */
        @Test
        void failedFirstStartAllowsAnyServerWhenGuestNeverRan() {
            var starting =
                    new VmState.Starting(neverStartedVm().withGrantedEpoch(EPOCH_8), BETA_REPLICA);
            var startFailed = new VmInput.ReplicaStartFailed(BETA_REPLICA, "no image", true, true);
            assertThat(stateAfter(starting, startFailed))
                    .isInstanceOfSatisfying(
                            VmState.Placing.class,
                            placing -> {
                                assertThat(placing.candidate()).isEqualTo(ALPHA);
                                assertThat(placing.vm().upToDateServers()).isEmpty();
                                assertThat(placing.vm().consecutiveFailures()).isEqualTo(1);
                            });
        }

        @Test
        void otherServersDisksStayUpToDateWhenGuestNeverRan() {
            var starting =
                    new VmState.Starting(
                            lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                            BETA_REPLICA);
            var startFailed = new VmInput.ReplicaStartFailed(BETA_REPLICA, "no memory", true, true);
            assertThat(stateAfter(starting, startFailed))
                    .isInstanceOfSatisfying(
                            VmState.Placing.class,
                            placing -> {
                                assertThat(placing.candidate()).isEqualTo(ALPHA);
                                assertThat(placing.vm().upToDateServers())
                                        .containsExactly(ALPHA, BETA);
                            });
            var stopping = stateAfter(starting, new VmInput.Stop(true));
            assertThat(VmStateMachine.vmOf(stateAfter(stopping, startFailed)).upToDateServers())
                    .containsExactly(ALPHA, BETA);
        }

        /** The disks count as modified unless the server reports that the guest never ran. */
        @Test
        void otherServersDisksAreOutdatedWhenGuestMayHaveRun() {
            var starting =
                    new VmState.Starting(
                            lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                            BETA_REPLICA);
            var stopping = stateAfter(starting, new VmInput.Stop(true));
            for (var state : List.of(starting, stopping)) {
                for (var input :
                        List.of(
                                new VmInput.ReplicaStartFailed(
                                        BETA_REPLICA, "timed out", true, false),
                                new VmInput.ReplicaGone(BETA_REPLICA, Cause.DIED, "crashed"),
                                serverLost(BETA_REPLICA),
                                new VmInput.FenceProved(BETA, INCARNATION_1, LEASE_EXPIRY_PROOF))) {
                    assertThat(VmStateMachine.vmOf(stateAfter(state, input)).upToDateServers())
                            .as("%s on %s", input, state)
                            .containsExactly(BETA);
                }
            }
            var started = new VmInput.ReplicaStarted(BETA_REPLICA, "pid 1", List.of());
            assertThat(VmStateMachine.vmOf(stateAfter(starting, started)).upToDateServers())
                    .containsExactly(BETA);
        }

        @Test
        void serverHasUpToDateDisksOnlyAfterFirstStartSucceeds() {
            var starting =
                    stateAfter(
                            new VmState.Placing(neverStartedVm(), BETA, List.of()),
                            new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_8));
            assertThat(VmStateMachine.vmOf(starting).upToDateServers()).isEmpty();
            var started = new VmInput.ReplicaStarted(BETA_REPLICA, "pid 1", List.of());
            assertThat(VmStateMachine.vmOf(stateAfter(starting, started)).upToDateServers())
                    .containsExactly(BETA);
        }

        /** Once the VM has run, a server must not recreate missing disks from their image. */
        @Test
        void startCommandIndicatesWhetherDisksMustExist() {
            var created = new VmEvent.VmCreated(NOW, LOCKSTEP_SPEC, DesiredState.RUNNING);
            var waiting = VmEventHandler.apply(new VmState.Absent(EPOCH_7), created);
            assertThat(diskHistoryOf(waiting)).isEqualTo(new DiskHistory(EPOCH_7, false));
            var starting =
                    new VmState.Starting(
                            VmStateMachine.vmOf(waiting).withGrantedEpoch(EPOCH_8), BETA_REPLICA);
            var serverLost = new VmInput.ServerLost(BETA, INCARNATION_1, List.of());
            assertThat(diskHistoryOf(stateAfter(starting, serverLost)))
                    .isEqualTo(new DiskHistory(EPOCH_7, false));
            var started = new VmInput.ReplicaStarted(BETA_REPLICA, "pid 1", List.of());
            assertThat(diskHistoryOf(stateAfter(starting, started)))
                    .isEqualTo(new DiskHistory(EPOCH_7, true));
        }

        private static DiskHistory diskHistoryOf(VmState state) {
            var starting = new VmState.Starting(VmStateMachine.vmOf(state), BETA_REPLICA);
            return VmPendingActions.pendingActions(starting).stream()
                    .filter(VmAction.StartReplica.class::isInstance)
                    .map(action -> ((VmAction.StartReplica) action).diskHistory())
                    .findFirst()
                    .orElseThrow();
        }

        private static Vm neverStartedVm() {
            return Vm.create(LOCKSTEP_SPEC, DesiredState.RUNNING, Epoch.NONE)
                    .withGrantedEpoch(EPOCH_7);
        }
    }
}
