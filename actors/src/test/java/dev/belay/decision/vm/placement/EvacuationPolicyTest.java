package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.EVACUATING_ALPHA;
import static dev.belay.decision.Samples.EVACUATING_ALPHA_WITH_RESTART;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.memoryClaim;
import static dev.belay.decision.Samples.serverInMaintenance;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.Failover;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests how VMs are evacuated from a server that is in maintenance. A lockstep VM runs as a primary
 * replica on alpha and a secondary replica on beta. When that pair splits, the winner continues
 * alone ({@link GoingSolo}).
 */
class EvacuationPolicyTest {
    private static final Lockstep LOCKSTEP =
            new Lockstep(
                    lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA),
                    ALPHA_REPLICA,
                    BETA_REPLICA);
    private static final VmInput TICK = new VmInput.Tick();

    /** Reports that both replicas have completed the checkpoint that precedes a switchover. */
    private static final VmInput HAND_OVER_READY =
            new VmInput.SwitchoverReady(ALPHA_REPLICA, BETA_REPLICA, false);

    private static final ServerView ALPHA_IN_MAINTENANCE =
            serverInMaintenance(ALPHA, INCARNATION_2, false);
    private static final ServerView BETA_IN_MAINTENANCE =
            serverInMaintenance(BETA, INCARNATION_1, false);

    private static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input)
                        instanceof Accepted<VmEvent, VmAction> accepted
                ? applyEvents(state, accepted.events())
                : state;
    }

    private static List<VmAction> actions(VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input)
                        instanceof Accepted<VmEvent, VmAction> accepted
                ? accepted.actions()
                : List.of();
    }

    private static VmEvacuationStatus evacuationStatus(Present state, VmDecisionContext context) {
        var statuses = evacuationStatuses(state, context);
        assertThat(statuses).hasSize(1);
        return statuses.getFirst();
    }

    private static List<VmEvacuationStatus> evacuationStatuses(
            Present state, VmDecisionContext context) {
        var server =
                new ServerState.Live(
                        new ServerState.Server(
                                ALPHA,
                                INCARNATION_2,
                                "boot",
                                8192,
                                Optional.of(Samples.LEASE_TERMS)),
                        Map.of(),
                        FailureHistory.NONE,
                        Optional.empty(),
                        context.view().server(ALPHA).orElseThrow().maintenance(),
                        Optional.of(Samples.QEMU),
                        List.of());
        return VmEvacuationStatus.of(
                server, server.maintenance().orElseThrow(), List.of(state), context.view());
    }

    @Nested
    class LockstepVm {
        @Test
        void switchesOverWhenPrimaryServerIsEvacuated() {
            assertThat(actions(LOCKSTEP, EVACUATING_ALPHA, TICK))
                    .contains(new VmAction.ForceCheckpoint(ALPHA_REPLICA, BETA_REPLICA, false));
            assertThat(stateAfter(LOCKSTEP, EVACUATING_ALPHA, TICK)).isEqualTo(LOCKSTEP);
            var state = stateAfter(LOCKSTEP, EVACUATING_ALPHA, HAND_OVER_READY);

            assertThat(state)
                    .isInstanceOfSatisfying(
                            GoingSolo.class,
                            solo -> assertThat(solo.winner()).isEqualTo(BETA_REPLICA));
            assertThat(actions(LOCKSTEP, EVACUATING_ALPHA, HAND_OVER_READY))
                    .containsExactly(
                            new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA),
                            new VmAction.StopReplica(ALPHA_REPLICA, true));
            assertThat(((GoingSolo) state).vm().failover())
                    .map(Failover::cause)
                    .contains("server alpha is in maintenance");
        }

        @Test
        void cancelsSwitchoverWhenServerIsReactivated() {
            assertThat(VmStateMachine.decide(LOCKSTEP, BOTH_SERVERS_UP, HAND_OVER_READY))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void dropsSecondaryOnServerInMaintenanceEvenWithoutReplacement() {
            var context = context(upServer(ALPHA, INCARNATION_2, 4096), BETA_IN_MAINTENANCE);
            var solo = stateAfter(LOCKSTEP, context, TICK);
            assertThat(solo)
                    .isInstanceOfSatisfying(
                            GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(ALPHA_REPLICA));

            var unpaired =
                    stateAfter(
                            solo,
                            context,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(unpaired).isInstanceOf(Running.class);
            assertThat(VmExplanation.of(unpaired, context.view()))
                    .contains("beta: it is in maintenance", "belay server activate beta");
            assertThat(VmEvacuationStatus.unprotectedVms(BETA, List.of((Present) unpaired)))
                    .containsExactly(WEB);
            assertThat(
                            stateAfter(
                                    afterSecondaryTerminates(unpaired, context),
                                    BOTH_SERVERS_UP,
                                    TICK))
                    .as("after beta is reactivated")
                    .isInstanceOf(Pairing.class);
        }

        private VmState afterSecondaryTerminates(VmState state, VmDecisionContext context) {
            return stateAfter(
                    state, context, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
        }

        @Test
        void placesNextSecondaryOnThirdServer() {
            var context =
                    context(
                            ALPHA_IN_MAINTENANCE,
                            upServer(BETA, INCARNATION_1, 4096),
                            upServer(GAMMA, INCARNATION_1, 4096));
            var solo = stateAfter(LOCKSTEP, context, HAND_OVER_READY);

            assertThat(
                            stateAfter(
                                    solo,
                                    context,
                                    new VmInput.SoloStarted(
                                            BETA_REPLICA, ALPHA_REPLICA, List.of())))
                    .isInstanceOfSatisfying(
                            Pairing.class,
                            pairing -> assertThat(pairing.candidate()).isEqualTo(GAMMA));
        }

        @Test
        void reportsBlockedWhenBothServersAreEvacuated() {
            var context = context(ALPHA_IN_MAINTENANCE, BETA_IN_MAINTENANCE);

            assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
            var status = evacuationStatus(LOCKSTEP, context);
            assertThat(status.inProgress()).isFalse();
            assertThat(status.reason()).contains("belay server activate beta");
        }

        @Test
        void pairsWithThirdServerWhenBothServersAreEvacuated() {
            var context =
                    context(
                            ALPHA_IN_MAINTENANCE,
                            BETA_IN_MAINTENANCE,
                            upServer(GAMMA, INCARNATION_1, 4096));
            assertThat(evacuationStatus(LOCKSTEP, context).inProgress()).isTrue();

            var solo = stateAfter(LOCKSTEP, context, TICK);
            assertThat(solo)
                    .isInstanceOfSatisfying(
                            GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(ALPHA_REPLICA));
            assertThat(
                            stateAfter(
                                    solo,
                                    context,
                                    new VmInput.SoloStarted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .isInstanceOfSatisfying(
                            Pairing.class,
                            pairing -> assertThat(pairing.candidate()).isEqualTo(GAMMA));
        }

        /** Keeping the VM redundant takes precedence over evacuating it. */
        @Test
        void keepsBothReplicasWhenMemoryOfThirdServerIsClaimed() {
            var servers =
                    List.of(
                            ALPHA_IN_MAINTENANCE,
                            BETA_IN_MAINTENANCE,
                            upServer(GAMMA, INCARNATION_1, 4096));
            var context =
                    new VmDecisionContext(
                            NOW,
                            "witness",
                            new ClusterView(
                                    servers,
                                    Optional.empty(),
                                    List.of(memoryClaim("db", 0, 4096 - 2 * MEMORY_MIB + 1))));

            assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
            assertThat(evacuationStatus(LOCKSTEP, context).inProgress()).isFalse();
        }

        @Test
        void waitsForUnreachablePeer() {
            var context =
                    context(
                            ALPHA_IN_MAINTENANCE,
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
                                    Optional.empty()));

            assertThat(VmStateMachine.decide(LOCKSTEP, context, TICK)).isInstanceOf(Ignored.class);
            assertThat(evacuationStatus(LOCKSTEP, context).inProgress()).isTrue();
        }
    }

    @Nested
    class LockstepVmWithoutSecondary {
        private static final Running UNPAIRED = new Running(lockstepVm(), ALPHA_REPLICA);

        /** The VM needs a secondary so that a switchover can move it without downtime. */
        @Test
        void createsSecondaryWhenPrimaryServerIsEvacuated() {
            assertThat(stateAfter(UNPAIRED, EVACUATING_ALPHA, TICK)).isInstanceOf(Pairing.class);
            assertThat(evacuationStatus(UNPAIRED, EVACUATING_ALPHA).inProgress()).isTrue();
        }

        @Test
        void reportsBlockedWhenNoServerHasCapacity() {
            var context = context(ALPHA_IN_MAINTENANCE, upServer(BETA, INCARNATION_1, MEMORY_MIB));
            assertThat(stateAfter(UNPAIRED, context, TICK))
                    .as("beta is too small for a secondary, but can hold a disk mirror")
                    .isInstanceOf(Pairing.class);
            var mirrored =
                    lockstepVm()
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA);
            var blocked = stateAfter(new Running(mirrored, ALPHA_REPLICA), context, TICK);

            assertThat(blocked).isInstanceOf(Running.class);
            var status = evacuationStatus((Present) blocked, context);
            assertThat(status.inProgress()).isFalse();
            assertThat(status.reason()).contains("beta: only %d MiB".formatted(MEMORY_MIB));
            assertThat(status.reason()).contains("Stop the VM", "free up capacity");
        }

        @Test
        void reportsBlockedWhileSyncingMirrorInsteadOfSecondary() {
            var syncing =
                    new Syncing(
                            lockstepVm().withGrantedEpoch(EPOCH_8),
                            ALPHA_REPLICA,
                            BETA_REPLICA,
                            SyncStage.MIRROR,
                            40);
            assertThat(
                            evacuationStatus(
                                    syncing,
                                    context(
                                            ALPHA_IN_MAINTENANCE,
                                            upServer(BETA, INCARNATION_1, MEMORY_MIB))))
                    .matches(status -> !status.inProgress())
                    .matches(status -> status.reason().contains("requires a secondary"));
        }

        /**
         * A secondary that is lost soon after pairing counts as a failed pairing. If no server is
         * available for the retry, the VM has no secondary to switch over to.
         */
        @Test
        void reportsBlockedWhenNewSecondaryIsLost() {
            var context = context(ALPHA_IN_MAINTENANCE, Samples.downServer(BETA, INCARNATION_1));
            var refusals =
                    List.of(new PlacementRefusal(BETA, "fenced and has not rejoined", false));
            var peerLost =
                    new Running(
                            lockstepVm()
                                    .withTerminatingReplica(BETA_REPLICA)
                                    .withPairingAttempts(1, refusals),
                            ALPHA_REPLICA);
            assertThat(evacuationStatus(peerLost, context))
                    .matches(status -> !status.inProgress())
                    .matches(status -> status.reason().contains("No other server can"));

            var diskFull = List.of(new PlacementRefusal(BETA, "its disk is full", true));
            assertThat(
                            evacuationStatus(
                                    new Running(
                                            lockstepVm().withPairingAttempts(1, diskFull),
                                            ALPHA_REPLICA),
                                    EVACUATING_ALPHA))
                    .as("beta is retried after a backoff")
                    .matches(VmEvacuationStatus::inProgress);
            var terminating =
                    new Running(
                            lockstepVm()
                                    .withTerminatingReplica(BETA_REPLICA)
                                    .withPairingAttempts(1, refusals),
                            ALPHA_REPLICA);
            assertThat(evacuationStatus(terminating, EVACUATING_ALPHA))
                    .as("the previous replica on beta is terminating")
                    .matches(VmEvacuationStatus::inProgress);
        }

        @Test
        void abortsSyncToServerInMaintenance() {
            var syncing =
                    new Syncing(
                            lockstepVm().withGrantedEpoch(EPOCH_8),
                            ALPHA_REPLICA,
                            BETA_REPLICA,
                            SyncStage.DISKS,
                            40);
            var context = context(upServer(ALPHA, INCARNATION_2, 4096), BETA_IN_MAINTENANCE);

            assertThat(stateAfter(syncing, context, TICK)).isInstanceOf(GoingSolo.class);
            assertThat(stateAfter(syncing, EVACUATING_ALPHA, TICK))
                    .as("the sync is needed to leave alpha")
                    .isEqualTo(syncing);
        }

        /**
         * Refusal reasons are stored as text, so an earlier release's wording for maintenance must
         * be recognized too.
         */
        @Test
        void listsVmAsUnprotectedOnlyWhenMaintenanceIsTheCause() {
            for (var otherReason : List.of("excluded by placement.only", "no image")) {
                var refusals = List.of(new PlacementRefusal(BETA, otherReason, true));
                var state =
                        new Running(lockstepVm().withPairingAttempts(1, refusals), ALPHA_REPLICA);
                assertThat(VmEvacuationStatus.unprotectedVms(BETA, List.of(state)))
                        .as(otherReason)
                        .isEmpty();
            }
            var refusals =
                    List.of(new PlacementRefusal(BETA, RefusalReason.maintenance(BETA), true));
            var state = new Running(lockstepVm().withPairingAttempts(1, refusals), ALPHA_REPLICA);
            assertThat(VmEvacuationStatus.unprotectedVms(BETA, List.of(state)))
                    .containsExactly(WEB);
        }

        @Test
        void releasesReservationOnServerInMaintenance() {
            var pairing = new Pairing(lockstepVm(), ALPHA_REPLICA, BETA, List.of());
            var context = context(upServer(ALPHA, INCARNATION_2, 4096), BETA_IN_MAINTENANCE);

            assertThat(stateAfter(pairing, context, TICK)).isInstanceOf(Running.class);
            assertThat(actions(pairing, context, TICK))
                    .contains(new VmAction.Release(BETA, EPOCH_8));
        }
    }

    /** Covers a diskless VM without lockstep, which can migrate live to any server. */
    @Nested
    class MigratableVm {
        private static final Running RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);
        private static final Syncing MIGRATING =
                new Syncing(
                        vmThatShouldRun().withGrantedEpoch(EPOCH_8),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.MIGRATION,
                        40);
        private static final VmInput TRANSFER_CONFIRMED =
                new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA);

        @Test
        void migratesLiveToAnotherServer() {
            assertThat(evacuationStatus(RUNNING, EVACUATING_ALPHA))
                    .matches(VmEvacuationStatus::inProgress);
            var reserving = stateAfter(RUNNING, EVACUATING_ALPHA, TICK);
            assertThat(actions(RUNNING, EVACUATING_ALPHA, TICK))
                    .containsExactly(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
            assertThat(VmPendingActions.pendingActions(reserving))
                    .contains(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
            assertThat(VmExplanation.of(reserving, EVACUATING_ALPHA.view()))
                    .contains("Reserving memory on server beta");

            var reserved = new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_8);
            assertThat(actions(reserving, EVACUATING_ALPHA, reserved))
                    .containsExactly(
                            new VmAction.PrepareSecondary(
                                    BETA_REPLICA,
                                    ALPHA_REPLICA,
                                    PairPurpose.MIGRATION,
                                    SPEC,
                                    DiskHistory.NONE));
            var syncing = (Syncing) stateAfter(reserving, EVACUATING_ALPHA, reserved);
            assertThat(VmPendingActions.pendingActions(syncing))
                    .contains(new VmAction.Reserve(BETA, EPOCH_8, MEMORY_MIB));
            assertThat(
                            actions(
                                    syncing,
                                    EVACUATING_ALPHA,
                                    new VmInput.SyncCompleted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .as("short timeout while the guest is paused")
                    .containsExactly(
                            new VmAction.AwaitSync(BETA_REPLICA, ALPHA_REPLICA),
                            new VmAction.ScheduleSyncTimeout(Duration.ofSeconds(10), EPOCH_8));

            assertThat(actions(syncing, EVACUATING_ALPHA, TRANSFER_CONFIRMED))
                    .containsExactly(
                            new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA),
                            new VmAction.StopReplica(ALPHA_REPLICA, true));
            var resuming = stateAfter(syncing, EVACUATING_ALPHA, TRANSFER_CONFIRMED);
            var relocated =
                    stateAfter(
                            resuming,
                            EVACUATING_ALPHA,
                            new VmInput.SoloStarted(BETA_REPLICA, ALPHA_REPLICA, List.of()));
            assertThat(relocated)
                    .isInstanceOfSatisfying(
                            Running.class,
                            s -> {
                                assertThat(s.replicaId()).isEqualTo(BETA_REPLICA);
                                assertThat(s.vm().failoverReports())
                                        .singleElement()
                                        .matches(report ->
                                                report.cause().contains("alpha is in maintenance"));
                            });
        }

        /**
         * After the memory transfer, the guest is paused and both servers have its memory. Either
         * server could resume the guest.
         */
        @Test
        void resumesOnSourceWhenTargetIsUnreachableAfterTransfer() {
            var targetUnreachable =
                    context(
                            ALPHA_IN_MAINTENANCE,
                            Samples.unreachableServer(BETA, INCARNATION_1, false));
            assertThat(actions(MIGRATING, targetUnreachable, TRANSFER_CONFIRMED))
                    .containsExactly(
                            new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA),
                            new VmAction.StopReplica(BETA_REPLICA, true));
        }

        @Test
        void cancelsMigrationWhenServerIsReactivated() {
            assertThat(actions(MIGRATING, BOTH_SERVERS_UP, TICK))
                    .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
            assertThat(VmStateMachine.decide(MIGRATING, BOTH_SERVERS_UP, TICK).toString())
                    .contains("alpha is back in service");
            assertThat(stateAfter(MIGRATING, EVACUATING_ALPHA, TICK)).isEqualTo(MIGRATING);
        }

        @Test
        void retriesFailedMigrationIndefinitely() {
            var syncFailed =
                    new VmInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "its disk is full");
            assertThat(actions(MIGRATING, EVACUATING_ALPHA, syncFailed))
                    .contains(new VmAction.ScheduleBackOffEnd(Duration.ofMillis(250), EPOCH_8));
            var refusals = List.of(new PlacementRefusal(BETA, "its disk is full", true));
            var failedRepeatedly =
                    new Running(
                            vmThatShouldRun()
                                    .withGrantedEpoch(EPOCH_8)
                                    .withPairingAttempts(50, refusals),
                            ALPHA_REPLICA);
            assertThat(
                            stateAfter(
                                    failedRepeatedly,
                                    EVACUATING_ALPHA,
                                    new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOf(Pairing.class);
            assertThat(evacuationStatus(failedRepeatedly, EVACUATING_ALPHA))
                    .matches(status -> !status.inProgress())
                    .matches(status -> status.reason().contains("beta: its disk is full"))
                    .matches(status -> status.reason().contains("--restart-vms"));
            var failedOnce =
                    new Running(
                            vmThatShouldRun()
                                    .withGrantedEpoch(EPOCH_8)
                                    .withPairingAttempts(1, refusals),
                            ALPHA_REPLICA);
            assertThat(evacuationStatus(failedOnce, EVACUATING_ALPHA))
                    .matches(VmEvacuationStatus::inProgress);
            assertThat(stateAfter(failedRepeatedly, EVACUATING_ALPHA_WITH_RESTART, TICK))
                    .as("the operator allowed restarts")
                    .isInstanceOf(Stopping.class);
        }

        @Test
        void clearsRefusalsWhenEvacuationEnds() {
            var refusals = List.of(new PlacementRefusal(BETA, "its disk is full", true));
            var failedRepeatedly =
                    new Running(vmThatShouldRun().withPairingAttempts(5, refusals), ALPHA_REPLICA);
            assertThat(stateAfter(failedRepeatedly, BOTH_SERVERS_UP, TICK))
                    .isEqualTo(new Running(vmThatShouldRun(), ALPHA_REPLICA));
            assertThat(VmStateMachine.decide(RUNNING, BOTH_SERVERS_UP, TICK))
                    .isInstanceOf(Ignored.class);
        }
    }

    /**
     * Covers a VM that cannot migrate live, because the other server has a different QEMU version.
     */
    @Nested
    class NonMigratableVm {
        private static final ServerView INCOMPATIBLE_BETA =
                upServer(BETA, INCARNATION_1, 4096, Samples.OLDER_QEMU);
        private static final VmDecisionContext RESTART_FORBIDDEN =
                context(ALPHA_IN_MAINTENANCE, INCOMPATIBLE_BETA);
        private static final VmDecisionContext RESTART_ALLOWED =
                context(serverInMaintenance(ALPHA, INCARNATION_2, true), INCOMPATIBLE_BETA);
        private static final Running RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);

        @Test
        void keepsRunningAndIsReportedAsBlocked() {
            var running = (Running) stateAfter(RUNNING, RESTART_FORBIDDEN, TICK);
            assertThat(running.replicaId()).isEqualTo(ALPHA_REPLICA);
            assertThat(stateAfter(running, RESTART_FORBIDDEN, TICK)).isEqualTo(running);
            assertThat(evacuationStatus(running, RESTART_FORBIDDEN))
                    .matches(status -> !status.inProgress())
                    .matches(status -> status.reason().contains("has QEMU 9.2.0"))
                    .matches(status -> status.reason().contains("--restart-vms"));
        }

        @Test
        void restartsElsewhereWhenRestartIsAllowed() {
            assertThat(actions(RUNNING, RESTART_ALLOWED, TICK))
                    .as("graceful shutdown")
                    .containsExactly(new VmAction.StopReplica(ALPHA_REPLICA, false));
            var stopping = stateAfter(RUNNING, RESTART_ALLOWED, TICK);
            assertThat(stopping).isInstanceOf(Stopping.class);
            assertThat(VmPriority.memoryClaim(stopping, Optional.empty()))
                    .as("the VM claims memory for its restart")
                    .isPresent();

            var placing =
                    stateAfter(
                            stopping,
                            RESTART_ALLOWED,
                            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, ""));
            assertThat(placing)
                    .isInstanceOfSatisfying(
                            Placing.class,
                            p -> {
                                assertThat(p.candidate()).isEqualTo(BETA);
                                assertThat(p.vm().consecutiveFailures())
                                        .as("the restart does not count as a failure")
                                        .isZero();
                            });
        }

        /**
         * The evacuation is complete only when the VM has started on the target. That start may
         * fail, for example if an image is missing there.
         */
        @Test
        void reportsEvacuationStatusUntilVmStartsElsewhere() {
            var placing =
                    stateAfter(
                            stateAfter(RUNNING, RESTART_ALLOWED, TICK),
                            RESTART_ALLOWED,
                            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, ""));
            assertThat(evacuationStatus((Present) placing, RESTART_ALLOWED))
                    .matches(VmEvacuationStatus::inProgress)
                    .matches(status -> status.reason().contains("reserving memory on server beta"));

            var starting =
                    stateAfter(
                            placing,
                            RESTART_ALLOWED,
                            new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_8));
            assertThat(evacuationStatus((Present) starting, RESTART_ALLOWED))
                    .matches(VmEvacuationStatus::inProgress)
                    .matches(status -> status.reason().contains("starting on server beta"));

            var afterFailedStart =
                    stateAfter(
                            starting,
                            RESTART_ALLOWED,
                            new VmInput.ReplicaStartFailed(BETA_REPLICA, "no image", true, true));
            assertThat(afterFailedStart).isInstanceOf(Waiting.class);
            assertThat(evacuationStatus((Present) afterFailedStart, RESTART_ALLOWED))
                    .matches(status -> !status.inProgress())
                    .matches(status -> status.reason().contains("beta: no image"))
                    .matches(status -> status.reason().contains("belay server activate alpha"));

            var relocated =
                    stateAfter(
                            starting,
                            RESTART_ALLOWED,
                            new VmInput.ReplicaStarted(BETA_REPLICA, "", List.of()));
            assertThat(evacuationStatuses((Present) relocated, RESTART_ALLOWED)).isEmpty();
        }

        @Test
        void reportsBlockedAfterRepeatedStartFailures() {
            var vm = Samples.vmInFailover();
            var fewFailures =
                    new BackingOff(
                            vm.withConsecutiveFailures(3), BETA_REPLICA, Duration.ofSeconds(2));
            var manyFailures =
                    new BackingOff(
                            vm.withConsecutiveFailures(4), BETA_REPLICA, Duration.ofSeconds(4));

            assertThat(evacuationStatus(fewFailures, RESTART_ALLOWED).inProgress()).isTrue();
            assertThat(evacuationStatus(manyFailures, RESTART_ALLOWED))
                    .matches(status -> !status.inProgress())
                    .matches(status -> status.reason().contains("Failed 4 times"));
            assertThat(
                            evacuationStatuses(
                                    new Waiting(vmThatShouldRun(), List.of()), RESTART_ALLOWED))
                    .as("a VM that never ran on alpha")
                    .isEmpty();
        }

        @Test
        void keepsRunningWhenOtherVmsClaimTheCapacity() {
            var capacityClaimed =
                    new VmDecisionContext(
                            NOW,
                            "witness",
                            new ClusterView(
                                    RESTART_ALLOWED.view().servers(),
                                    Optional.empty(),
                                    List.of(memoryClaim("db", 0, 4096 - MEMORY_MIB + 1))));

            assertThat(stateAfter(RUNNING, capacityClaimed, TICK)).isInstanceOf(Running.class);
            assertThat(evacuationStatus(RUNNING, capacityClaimed).inProgress()).isFalse();
        }

        @Test
        void keepsRunningWhileFailoverIsDisarmed() {
            var disarmed =
                    new VmDecisionContext(
                            NOW,
                            "witness",
                            new ClusterView(
                                    RESTART_ALLOWED.view().servers(),
                                    Optional.of(Samples.DISARM_PERIOD),
                                    List.of()));

            assertThat(stateAfter(RUNNING, disarmed, TICK)).isInstanceOf(Running.class);
            assertThat(evacuationStatus(RUNNING, disarmed).reason()).contains("disarmed");
        }

        @Test
        void restartsInPlaceWhenTargetRunsOutOfCapacity() {
            var stopping = stateAfter(RUNNING, RESTART_ALLOWED, TICK);
            var noTarget =
                    context(
                            serverInMaintenance(ALPHA, INCARNATION_2, true),
                            upServer(BETA, INCARNATION_1, MEMORY_MIB - 1));

            assertThat(
                            stateAfter(
                                    stopping,
                                    noTarget,
                                    new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, "")))
                    .isInstanceOfSatisfying(
                            Starting.class,
                            starting -> assertThat(starting.replicaId().server()).isEqualTo(ALPHA));
        }

        @Test
        void crashedVmRestartsElsewhere() {
            assertThat(
                            stateAfter(
                                    RUNNING,
                                    RESTART_FORBIDDEN,
                                    new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.DIED, "signal 9")))
                    .isInstanceOfSatisfying(
                            Placing.class, p -> assertThat(p.candidate()).isEqualTo(BETA));
        }

        @Test
        void waitingVmIsNotPlacedOnServerInMaintenance() {
            var waiting = new Waiting(vmThatShouldRun(), List.of());
            var context = context(ALPHA_IN_MAINTENANCE);

            var state = stateAfter(waiting, context, TICK);
            assertThat(state).isInstanceOf(Waiting.class);
            assertThat(VmExplanation.of(state, context.view()))
                    .contains("belay server activate alpha");
        }

        @Test
        void staysOnServerWhenNoOtherServerCanHoldItsDisks() {
            var mirrored =
                    new Running(
                            Vm.create(
                                            specWithDisk(DiskKind.MIRRORED),
                                            dev.belay.model.DesiredState.RUNNING,
                                            Epoch.NONE)
                                    .withGrantedEpoch(Samples.EPOCH_7)
                                    .withUpToDateDisksOn(ALPHA),
                            ALPHA_REPLICA);
            assertThat(evacuationStatus(mirrored, Samples.EVACUATING_ALPHA).inProgress()).isTrue();
            var noTarget =
                    context(
                            serverInMaintenance(ALPHA, INCARNATION_2, true),
                            serverInMaintenance(BETA, INCARNATION_1, false));
            var unpaired = (Running) stateAfter(mirrored, noTarget, TICK);
            assertThat(evacuationStatus(unpaired, noTarget).reason())
                    .contains("Stop the VM", "make another server available");

            var withLocalDisk =
                    new Running(
                            Vm.create(
                                            specWithDisk(DiskKind.LOCAL),
                                            dev.belay.model.DesiredState.RUNNING,
                                            Epoch.NONE)
                                    .withGrantedEpoch(Samples.EPOCH_7),
                            ALPHA_REPLICA);
            assertThat(stateAfter(withLocalDisk, RESTART_ALLOWED, TICK)).isEqualTo(withLocalDisk);
            assertThat(evacuationStatus(withLocalDisk, RESTART_ALLOWED).reason())
                    .contains("local disk");
        }

        private VmSpec specWithDisk(DiskKind kind) {
            return VmSpec.of(SPEC.name(), MEMORY_MIB)
                    .withDisks(
                            List.of(
                                    new DiskSpec(
                                            "root", kind, Optional.of("/srv/web.raw"), "raw", 0)))
                    .withPlacement(SPEC.placement())
                    .withPriority(0);
        }
    }
}
