package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.EVACUATING_ALPHA;
import static dev.belay.decision.Samples.EVACUATING_ALPHA_WITH_RESTART;
import static dev.belay.decision.Samples.EVACUATING_BETA;
import static dev.belay.decision.Samples.FAILOVER_DISARMED;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.INCARNATION_3;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.MIRROR_ADDRESS;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.serverInMaintenance;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.explanation.VmEvacuationStatus;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.JournalGuard;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests a VM that has a mirror (a synchronous copy of its disks) but no lockstep. The primary runs
 * the guest on alpha, and the mirror is on beta. A replica "goes solo" when it continues without
 * its peer. It is then the "winner", and confirms with {@code SoloStarted}.
 */
class VmMirrorTest {
    private static final Running UNMIRRORED = new Running(vmWithMirroredDisk(), ALPHA_REPLICA);
    private static final Pairing PAIRING =
            new Pairing(vmWithMirroredDisk(), ALPHA_REPLICA, BETA, List.of());
    private static final Syncing SYNCING =
            new Syncing(
                    vmWithMirroredDisk().withGrantedEpoch(EPOCH_8),
                    ALPHA_REPLICA,
                    BETA_REPLICA,
                    SyncStage.MIRROR,
                    0);
    private static final Running MIRRORED =
            new Running(
                    vmWithMirroredDisk()
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);
    private static final VmInput TICK = new VmInput.Tick();
    private static final VmAction STOP_MIRROR = new VmAction.StopReplica(BETA_REPLICA, true);
    private static final VmAction GO_SOLO = new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA);
    private static final VmInput MIRROR_MISSED_WRITE =
            new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "a write did not reach both disks");
    private static final VmInput MIRROR_DIED =
            new VmInput.ReplicaGone(BETA_REPLICA, Cause.DIED, "crashed");
    private static final VmInput PRIMARY_DIED =
            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.DIED, "crashed");

    private static Accepted<VmEvent, VmAction> assertAccepted(
            VmState state, VmDecisionContext context, VmInput input) {
        var decision = VmStateMachine.decide(state, context, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        var accepted = (Accepted<VmEvent, VmAction>) decision;
        VmDecisionInvariants.check(state, input, accepted);
        return accepted;
    }

    private static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return applyEvents(state, assertAccepted(state, context, input).events());
    }

    private static VmState stateAfter(VmState state, VmInput input) {
        return stateAfter(state, BOTH_SERVERS_UP, input);
    }

    private static void assertIgnored(VmState state, VmDecisionContext context, VmInput input) {
        assertThat(VmStateMachine.decide(state, context, input))
                .as("%s on %s", input, state)
                .isInstanceOf(Ignored.class);
    }

    private static VmInput serverLost(ReplicaId replicaId) {
        return new VmInput.ServerLost(replicaId.server(), replicaId.incarnation(), List.of());
    }

    private static List<VmEvacuationStatus> alphaEvacuationStatuses(
            Present state, VmDecisionContext context, boolean restartVms) {
        return VmEvacuationStatus.of(
                ServerStateMachineTest.LIVE,
                new ServerState.Maintenance(NOW, restartVms),
                List.of(state),
                context.view());
    }

    private static ServerView unreachableButNotFenced(ServerView server) {
        return new ServerView(
                server.name(),
                server.incarnation(),
                true,
                false,
                false,
                false,
                false,
                server.freeMiB(),
                server.memoryMiB(),
                Optional.empty(),
                server.qemu());
    }

    @Nested
    class InitialSync {
        @Test
        void mirrorReservesNoMemory() {
            assertThat(assertAccepted(UNMIRRORED, BOTH_SERVERS_UP, TICK))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(new VmEvent.PairingTried(NOW, BETA, List.of())),
                                    List.of(new VmAction.Reserve(BETA, EPOCH_8, 0))));
            assertThat(VmPendingActions.pendingActions(PAIRING))
                    .contains(new VmAction.Reserve(BETA, EPOCH_8, 0));
        }

        /**
         * The reservation is renewed during the sync, so a server can refuse it after having
         * accepted it.
         */
        @Test
        void abortsSyncWhenReservationIsRefusedLate() {
            var refusal =
                    new VmInput.ReservationRefused(BETA, EPOCH_8, RefusalReason.other("full"));
            assertThat(stateAfter(SYNCING, refusal)).isInstanceOf(VmState.GoingSolo.class);
            assertIgnored(
                    SYNCING,
                    BOTH_SERVERS_UP,
                    new VmInput.ReservationRefused(ALPHA, EPOCH_8, RefusalReason.other("full")));
            assertIgnored(
                    SYNCING,
                    BOTH_SERVERS_UP,
                    new VmInput.ReservationRefused(
                            BETA, EPOCH_8.next(), RefusalReason.other("full")));
        }

        @Test
        void startsCreatingMirrorAsSoonAsVmRuns() {
            var starting = new Starting(vmWithMirroredDisk(), ALPHA_REPLICA);
            assertThat(
                            stateAfter(
                                    starting,
                                    new VmInput.ReplicaStarted(ALPHA_REPLICA, "pid 1", List.of())))
                    .isInstanceOf(Pairing.class);
        }

        @Test
        void serverWithoutFreeMemoryCanHostMirror() {
            var noCapacity =
                    context(upServer(ALPHA, INCARNATION_2, 0), upServer(BETA, INCARNATION_1, 0));
            assertThat(stateAfter(UNMIRRORED, noCapacity, TICK)).isInstanceOf(Pairing.class);
        }

        /** Mirroring transfers no guest memory, so the QEMU builds need not be compatible. */
        @Test
        void qemuVersionsNeedNotMatch() {
            var failedSelfTestQemu =
                    new QemuInfo(
                            "9.2.0",
                            "pc",
                            "tcg",
                            CpuIdentity.ofModel("max"),
                            Optional.of("self-test failed"));
            for (var qemu : List.of(Samples.OLDER_QEMU, failedSelfTestQemu)) {
                for (var context :
                        List.of(
                                context(
                                        upServer(ALPHA, INCARNATION_2, 8192),
                                        upServer(BETA, INCARNATION_1, 4096, qemu)),
                                context(
                                        upServer(ALPHA, INCARNATION_2, 8192, qemu),
                                        upServer(BETA, INCARNATION_1, 4096)))) {
                    assertThat(stateAfter(UNMIRRORED, context, TICK)).isInstanceOf(Pairing.class);
                    assertThat(
                                    PairEligibility.candidates(
                                            vmWithMirroredDisk(),
                                            PairPurpose.LOCKSTEP,
                                            context.view(),
                                            ALPHA_REPLICA,
                                            List.of()))
                            .as("lockstep requires matching QEMU versions")
                            .isEmpty();
                }
            }
        }

        @Test
        void mirrorGetsNewEpoch() {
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
                                                    PairPurpose.MIRROR,
                                                    MIRROR_SPEC,
                                                    DiskHistory.HAS_RUN))));
            assertThat(applyEvents(PAIRING, List.of(granted))).isEqualTo(SYNCING);
            assertThat(VmPendingActions.pendingActions(SYNCING))
                    .contains(
                            new VmAction.PrepareSecondary(
                                    BETA_REPLICA,
                                    ALPHA_REPLICA,
                                    PairPurpose.MIRROR,
                                    MIRROR_SPEC,
                                    DiskHistory.HAS_RUN),
                            new VmAction.Reserve(BETA, EPOCH_8, 0));
            assertThat(
                            assertAccepted(
                                            SYNCING,
                                            BOTH_SERVERS_UP,
                                            new VmInput.SecondaryReady(
                                                    BETA_REPLICA, MIRROR_ADDRESS))
                                    .actions())
                    .containsExactly(
                            new VmAction.StartSync(ALPHA_REPLICA, BETA_REPLICA, MIRROR_ADDRESS));
        }

        @Test
        void recordsProgressOfCurrentStageInTenPercentSteps() {
            assertIgnored(SYNCING, BOTH_SERVERS_UP, syncAdvanced(SyncStage.MIRROR, 9));
            assertThat(stateAfter(SYNCING, syncAdvanced(SyncStage.MIRROR, 10)))
                    .isEqualTo(
                            new Syncing(
                                    SYNCING.vm(),
                                    ALPHA_REPLICA,
                                    BETA_REPLICA,
                                    SyncStage.MIRROR,
                                    10));
            assertIgnored(SYNCING, BOTH_SERVERS_UP, syncAdvanced(SyncStage.MEMORY, 90));
            var lockstepSync =
                    new Syncing(
                            vmWithMirroredDisk().withLevel(ProtectionLevel.SYSTEM),
                            ALPHA_REPLICA,
                            BETA_REPLICA,
                            SyncStage.DISKS,
                            0);
            assertIgnored(lockstepSync, BOTH_SERVERS_UP, syncAdvanced(SyncStage.MIRROR, 90));
        }

        private static VmInput syncAdvanced(SyncStage stage, int percent) {
            return new VmInput.SyncAdvanced(ALPHA_REPLICA, BETA_REPLICA, stage, percent);
        }

        @Test
        void bothCopiesAreUpToDateOnceBothServersConfirm() {
            var syncCompleted = new VmInput.SyncCompleted(ALPHA_REPLICA, BETA_REPLICA, List.of());
            assertThat(assertAccepted(SYNCING, BOTH_SERVERS_UP, syncCompleted).actions())
                    .contains(new VmAction.AwaitSync(BETA_REPLICA, ALPHA_REPLICA));
            var mirrorInSync = new VmEvent.MirrorReached(NOW, ALPHA_REPLICA, BETA_REPLICA);
            assertThat(
                            assertAccepted(
                                    SYNCING,
                                    BOTH_SERVERS_UP,
                                    new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(mirrorInSync),
                                    List.of(
                                            new VmAction.ScheduleFailureCountReset(
                                                    VmRecovery.STABLE_RUN_TIME, EPOCH_8))));
            var running = (Running) applyEvents(SYNCING, List.of(mirrorInSync));
            assertThat(running.replicaId()).isEqualTo(ALPHA_REPLICA);
            assertThat(running.vm().mirror()).contains(BETA_REPLICA);
            assertThat(running.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            assertThat(mirrorInSync.guards())
                    .containsExactly(
                            new JournalGuard.Grants(ALPHA, INCARNATION_2),
                            new JournalGuard.Grants(BETA, INCARNATION_1));
            assertIgnored(running, BOTH_SERVERS_UP, syncCompleted);
            assertIgnored(
                    running,
                    BOTH_SERVERS_UP,
                    new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA));
        }

        @Test
        void ignoresSyncConfirmationAfterPrimaryIsLost() {
            assertIgnored(
                    SYNCING, ONLY_BETA_UP, new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA));
        }

        @Test
        void abortsSyncOnTimeout() {
            var decision =
                    assertAccepted(SYNCING, BOTH_SERVERS_UP, new VmInput.SyncTimedOut(EPOCH_8));
            assertThat(decision.actions()).containsExactly(GO_SOLO, STOP_MIRROR);
            var goingSolo = (GoingSolo) applyEvents(SYNCING, decision.events());
            assertThat(goingSolo.vm().upToDateServers()).containsExactly(ALPHA);
            var unmirrored =
                    stateAfter(
                            goingSolo,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(VmExplanation.of(unmirrored, BOTH_SERVERS_UP.view()))
                    .contains("Only this server has")
                    .contains("beta: the second server did not confirm within 10 s");
        }

        @Test
        void mirrorStaysOutdatedWhenPrimaryIsLostDuringSync() {
            var state = stateAfter(SYNCING, serverLost(ALPHA_REPLICA));
            assertThat(state).isInstanceOf(FailingOver.class);
            assertThat(VmStateMachine.vmOf(state).upToDateServers()).containsExactly(ALPHA);
        }

        @Test
        void retriesAfterBackoffWhenMirrorDies() {
            var goingSolo = stateAfter(SYNCING, MIRROR_DIED);
            var decision =
                    assertAccepted(
                            goingSolo,
                            BOTH_SERVERS_UP,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.ScheduleBackOffEnd(Duration.ofMillis(250), EPOCH_8));
            var unmirrored = applyEvents(goingSolo, decision.events());
            assertThat(stateAfter(unmirrored, new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOf(Pairing.class);
        }

        @Test
        void keepsMirrorFailureCountUntilNewMirrorIsStable() {
            var newlyMirrored =
                    (Running)
                            stateAfter(
                                    SYNCING,
                                    new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA));
            assertThat(newlyMirrored.vm().pairingAttempts().failures()).isEqualTo(1);
            assertThat(VmPendingActions.pendingActions(newlyMirrored))
                    .contains(
                            new VmAction.ScheduleFailureCountReset(
                                    VmRecovery.STABLE_RUN_TIME, EPOCH_8));
            var stable = (Running) stateAfter(newlyMirrored, new VmInput.Stabilized(EPOCH_8));
            assertThat(stable.vm().pairingAttempts().failures()).isZero();
            assertIgnored(stable, BOTH_SERVERS_UP, new VmInput.Stabilized(EPOCH_8));
        }

        /** The guest has run long enough to count as stable, but its mirror has not. */
        @Test
        void stableGuestDoesNotResetMirrorFailureCount() {
            var newlyMirrored =
                    new Running(
                            MIRRORED.vm()
                                    .withConsecutiveFailures(1)
                                    .withPairingAttempts(1, List.of()),
                            ALPHA_REPLICA);
            var stabilized = (Running) stateAfter(newlyMirrored, new VmInput.Stabilized(EPOCH_7));
            assertThat(stabilized.vm().consecutiveFailures()).isZero();
            assertThat(stabilized.vm().pairingAttempts().failures()).isEqualTo(1);
        }
    }

    @Nested
    class MirrorEligibility {
        @Test
        void createsNoMirrorIfAnyDiskIsLocalOrAllAreShared() {
            for (var kind : List.of(DiskKind.LOCAL, DiskKind.SHARED)) {
                for (var addMirroredDisk : List.of(true, false)) {
                    var vm = vm(specWithDisk(kind, addMirroredDisk && kind == DiskKind.LOCAL));
                    assertIgnored(new Running(vm, ALPHA_REPLICA), BOTH_SERVERS_UP, TICK);
                }
            }
        }

        private static Vm vm(VmSpec spec) {
            return Vm.create(spec, DesiredState.RUNNING, Epoch.NONE).withGrantedEpoch(EPOCH_7);
        }

        private static VmSpec specWithDisk(DiskKind kind, boolean addMirroredDisk) {
            var dataDisk = new DiskSpec("data", kind, Optional.of("/srv/data.raw"), "raw", 0);
            return VmSpec.of(MIRROR_SPEC.name(), MEMORY_MIB)
                    .withDisks(
                            addMirroredDisk
                                    ? List.of(MIRROR_SPEC.disks().getFirst(), dataDisk)
                                    : List.of(dataDisk))
                    .withPriority(0);
        }

        @Test
        void stoppedVmNeedsNoMirror() {
            var stopped = vmWithMirroredDisk().withDesiredState(DesiredState.STOPPED, false);
            assertThat(stopped.needsMirror()).isFalse();
        }

        @Test
        void createsNoSecondMirror() {
            assertIgnored(MIRRORED, BOTH_SERVERS_UP, TICK);
            assertIgnored(MIRRORED, BOTH_SERVERS_UP, new VmInput.BackOffElapsed(EPOCH_8));
        }

        @Test
        void createsNoMirrorWhileFailoverIsDisarmed() {
            assertNoMirrorCreated(FAILOVER_DISARMED, "disarmed until");
        }

        @Test
        void createsNoMirrorOnServerInMaintenance() {
            assertNoMirrorCreated(EVACUATING_BETA, "beta: it is in maintenance");
        }

        /** Quarantine is advisory: a mirror on a quarantined server is better than none. */
        @Test
        void usesQuarantinedServerOnlyAsLastResort() {
            var quarantined = quarantined(upServer(BETA, INCARNATION_1, 4096));
            var twoServers = context(upServer(ALPHA, INCARNATION_2, 8192), quarantined);
            assertThat(stateAfter(UNMIRRORED, twoServers, TICK))
                    .isInstanceOfSatisfying(
                            Pairing.class,
                            pairing -> assertThat(pairing.candidate()).isEqualTo(BETA));
            assertThat(VmExplanation.protection(MIRRORED, twoServers.view()))
                    .isEqualTo(Protection.PROTECTED);
            var threeServers =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            quarantined,
                            upServer(GAMMA, INCARNATION_1, 4096));
            assertThat(stateAfter(UNMIRRORED, threeServers, TICK))
                    .isInstanceOfSatisfying(
                            Pairing.class,
                            pairing -> assertThat(pairing.candidate()).isEqualTo(GAMMA));
        }

        private static ServerView quarantined(ServerView server) {
            return new ServerView(
                    server.name(),
                    server.incarnation(),
                    true,
                    true,
                    false,
                    true,
                    false,
                    server.freeMiB(),
                    server.memoryMiB(),
                    Optional.empty(),
                    server.qemu());
        }

        private static void assertNoMirrorCreated(VmDecisionContext context, String reason) {
            var state = stateAfter(UNMIRRORED, context, TICK);
            assertThat(state).isInstanceOf(Running.class);
            assertThat(VmExplanation.of(state, context.view()))
                    .contains("Only this server has", reason);
            assertThat(VmExplanation.protection(state, context.view()))
                    .isEqualTo(Protection.DEGRADED);
            assertIgnored(state, context, TICK);
            assertThat(stateAfter(state, BOTH_SERVERS_UP, TICK)).isInstanceOf(Pairing.class);
        }
    }

    @Nested
    class DroppingMirror {
        private static void assertMirrorDropped(VmInput input, VmDecisionContext context) {
            var decision = assertAccepted(MIRRORED, context, input);
            assertThat(decision.actions()).startsWith(GO_SOLO, STOP_MIRROR);
            var goingSolo = (GoingSolo) applyEvents(MIRRORED, decision.events());
            assertThat(goingSolo.winner()).isEqualTo(ALPHA_REPLICA);
            assertThat(goingSolo.vm().upToDateServers()).containsExactly(ALPHA);
            assertThat(goingSolo.vm().mirror()).isEmpty();
            assertThat(VmPendingActions.pendingActions(goingSolo)).contains(GO_SOLO);
        }

        /**
         * The primary must not acknowledge the missed write until the journal has marked the mirror
         * as outdated (safety rule 2).
         */
        @Test
        void dropsMirrorThatMissesWrite() {
            assertMirrorDropped(MIRROR_MISSED_WRITE, BOTH_SERVERS_UP);
            var goingSolo = stateAfter(MIRRORED, MIRROR_MISSED_WRITE);
            assertThat(VmPendingActions.pendingActions(goingSolo)).contains(STOP_MIRROR);
            var unmirrored =
                    stateAfter(
                            goingSolo,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            assertThat(unmirrored).isInstanceOf(Running.class);
            var cleanedUp =
                    stateAfter(
                            unmirrored, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
            assertThat(stateAfter(cleanedUp, new VmInput.BackOffElapsed(EPOCH_8)))
                    .isInstanceOf(Pairing.class);
        }

        /** Only the server that runs the guest is trusted to report a lost peer (safety rule 7). */
        @Test
        void ignoresPeerLossReportedByMirror() {
            assertIgnored(
                    MIRRORED,
                    BOTH_SERVERS_UP,
                    new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "no connection"));
        }

        @Test
        void dropsMirrorWhoseDiskHangs() {
            assertMirrorDropped(
                    new VmInput.ReplicaHung(BETA_REPLICA, "disk timeout"), BOTH_SERVERS_UP);
        }

        @Test
        void dropsMirrorWhenItOrItsServerFails() {
            assertMirrorDropped(MIRROR_DIED, BOTH_SERVERS_UP);
            assertMirrorDropped(
                    new VmInput.DiskFailed(BETA_REPLICA, "root", "EIO"), BOTH_SERVERS_UP);
            assertMirrorDropped(serverLost(BETA_REPLICA), BOTH_SERVERS_UP);
            assertMirrorDropped(
                    new VmInput.FenceProved(BETA, INCARNATION_1, LEASE_EXPIRY_PROOF),
                    BOTH_SERVERS_UP);
        }

        @Test
        void dropsMirrorWhenItsServerIsBeingEvacuated() {
            assertMirrorDropped(TICK, EVACUATING_BETA);
            assertThat(betaEvacuationStatuses(MIRRORED))
                    .containsExactly(
                            new VmEvacuationStatus(
                                    ALPHA_REPLICA.vm(),
                                    true,
                                    "dropping its mirror on this server"));
        }

        private static List<VmEvacuationStatus> betaEvacuationStatuses(Present state) {
            var beta =
                    new ServerState.Server(
                            BETA, INCARNATION_1, "boot-b", 4096, Optional.of(Samples.LEASE_TERMS));
            return VmEvacuationStatus.of(
                    new ServerState.Fenced(beta, LEASE_EXPIRY_PROOF, FailureHistory.NONE),
                    new ServerState.Maintenance(NOW, false),
                    List.of(state),
                    EVACUATING_BETA.view());
        }

        @Test
        void replacesMirrorWithSecondaryOnUpgradeToLockstep() {
            var decision =
                    assertAccepted(
                            MIRRORED,
                            BOTH_SERVERS_UP,
                            new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
            assertThat(decision.actions()).containsExactly(GO_SOLO, STOP_MIRROR);
            var goingSolo = applyEvents(MIRRORED, decision.events());
            var unmirrored =
                    stateAfter(
                            goingSolo,
                            new VmInput.SoloStarted(ALPHA_REPLICA, BETA_REPLICA, List.of()));
            var cleanedUp =
                    stateAfter(
                            unmirrored, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
            assertThat(assertAccepted(cleanedUp, BOTH_SERVERS_UP, TICK).actions())
                    .containsExactly(
                            new VmAction.Reserve(BETA, EPOCH_8.next(), Samples.SECONDARY_MIB));
        }

        /**
         * The primary's server may have failed. The mirror would then be the only copy left, and it
         * still has every acknowledged write.
         */
        @Test
        void keepsMirrorWhilePrimaryIsUnreachable() {
            var alphaUnreachable =
                    context(
                            unreachableButNotFenced(upServer(ALPHA, INCARNATION_2, 8192)),
                            upServer(BETA, INCARNATION_1, 4096));
            for (var input : List.of(MIRROR_DIED, serverLost(BETA_REPLICA))) {
                assertIgnored(MIRRORED, alphaUnreachable, input);
            }
            assertThat(VmPendingActions.pendingActions(MIRRORED))
                    .as("the mirror is checked again")
                    .contains(
                            new VmAction.CheckRunning(BETA_REPLICA, ProtectionLevel.RESTART),
                            new VmAction.CheckIncarnation(BETA, INCARNATION_1));
            var failingOver = stateAfter(MIRRORED, serverLost(ALPHA_REPLICA));
            assertThat(VmStateMachine.vmOf(failingOver).upToDateServers())
                    .containsExactly(ALPHA, BETA);
        }

        @Test
        void defersUpgradeToLockstepUntilPrimaryIsReachable() {
            var alphaUnreachable =
                    context(
                            unreachableButNotFenced(upServer(ALPHA, INCARNATION_2, 8192)),
                            upServer(BETA, INCARNATION_1, 4096));
            var upgraded =
                    stateAfter(
                            MIRRORED,
                            alphaUnreachable,
                            new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
            assertThat(upgraded).isInstanceOf(Running.class);
            assertThat(VmStateMachine.vmOf(upgraded).upToDateServers())
                    .containsExactly(ALPHA, BETA);
            assertIgnored(upgraded, alphaUnreachable, TICK);
            assertIgnored(upgraded, BOTH_SERVERS_UP, new VmInput.BackOffElapsed(EPOCH_8));
            assertThat(stateAfter(upgraded, TICK)).isInstanceOf(GoingSolo.class);
        }

        /** The journal would refuse to let a primary on a fenced server go solo. */
        @Test
        void ignoresMissedWriteReportedByLostServer() {
            assertIgnored(MIRRORED, ONLY_BETA_UP, MIRROR_MISSED_WRITE);
        }

        @Test
        void keepsCurrentMirrorOnReportAboutEarlierMirror() {
            var oldMirror = replicaId(EPOCH_8, GAMMA, INCARNATION_1);
            var vm =
                    vmWithMirroredDisk()
                            .withGrantedEpoch(EPOCH_8.next())
                            .withMirror(replicaId(EPOCH_8.next(), BETA, INCARNATION_1));
            var state = new Running(vm.withUpToDateDisksOn(ALPHA), ALPHA_REPLICA);
            assertThat(
                            assertAccepted(
                                    state,
                                    BOTH_SERVERS_UP,
                                    new VmInput.PeerLost(
                                            ALPHA_REPLICA, oldMirror, "no connection")))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(new VmAction.GoSolo(ALPHA_REPLICA, oldMirror))));
            assertIgnored(
                    state, BOTH_SERVERS_UP, new VmInput.ReplicaGone(oldMirror, Cause.STOPPED, ""));
        }
    }

    @Nested
    class PrimaryFailure {
        @Test
        void restartsInPlaceWithBothCopiesUpToDate() {
            var decision = assertAccepted(MIRRORED, BOTH_SERVERS_UP, PRIMARY_DIED);
            assertThat(decision.actions()).contains(STOP_MIRROR);
            var starting = (Starting) applyEvents(MIRRORED, decision.events());
            assertThat(starting.replicaId())
                    .isEqualTo(replicaId(EPOCH_8.next(), ALPHA, INCARNATION_2));
            assertThat(starting.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            assertThat(starting.vm().mirror()).isEmpty();
            var running =
                    stateAfter(
                            starting,
                            new VmInput.ReplicaStarted(starting.replicaId(), "pid 2", List.of()));
            assertThat(VmStateMachine.vmOf(running).upToDateServers()).containsExactly(ALPHA);
        }

        /**
         * A failover must wait for a lockstep secondary, because the secondary can permit the
         * primary to run without a lease. A mirror cannot give that permission, so the failover
         * need not wait for the mirror.
         */
        @Test
        void leaseExpiryAllowsRestartWithoutWaitingForMirror() {
            var decision = assertAccepted(MIRRORED, ONLY_BETA_UP, serverLost(ALPHA_REPLICA));
            assertThat(decision.actions())
                    .contains(STOP_MIRROR)
                    .noneMatch(VmAction.GoSolo.class::isInstance);
            var failingOver = (FailingOver) applyEvents(MIRRORED, decision.events());
            assertThat(VmPendingActions.pendingActions(failingOver)).contains(STOP_MIRROR);
            assertThat(failingOver.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            var placing =
                    stateAfter(
                            failingOver,
                            ONLY_BETA_UP,
                            new VmInput.FenceProved(ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF));
            assertThat(placing)
                    .isInstanceOfSatisfying(
                            Placing.class, next -> assertThat(next.candidate()).isEqualTo(BETA));
            var starting =
                    stateAfter(
                            placing,
                            ONLY_BETA_UP,
                            new VmInput.Reserved(BETA, INCARNATION_1, EPOCH_8.next()));
            assertThat(VmStateMachine.vmOf(starting).upToDateServers())
                    .containsExactly(ALPHA, BETA);
        }

        /**
         * A report of a missed write can arrive after the failover has begun. Going solo would then
         * mark the mirror as outdated, and leave the failover without a usable disk copy.
         */
        @Test
        void fencedPrimaryNeverGoesSolo() {
            var failingOver = stateAfter(MIRRORED, ONLY_BETA_UP, serverLost(ALPHA_REPLICA));
            assertIgnored(failingOver, ONLY_BETA_UP, MIRROR_MISSED_WRITE);
            assertIgnored(
                    failingOver,
                    ONLY_BETA_UP,
                    new VmInput.PeerLost(BETA_REPLICA, ALPHA_REPLICA, "no connection"));
        }

        /**
         * A failover waits for all replicas that are listed as terminating, because a former
         * secondary among them could still permit the primary to run. If the old mirror stayed on
         * that list, it would block the next failover.
         */
        @Test
        void treatsMirrorAsTerminatedOnceVmStartsOnItsServer() {
            var onBeta = replicaId(EPOCH_8.next(), BETA, INCARNATION_1);
            var starting =
                    new Starting(
                            MIRRORED.vm()
                                    .withoutMirror()
                                    .withTerminatingReplica(BETA_REPLICA)
                                    .withGrantedEpoch(onBeta.epoch()),
                            onBeta);
            var started =
                    stateAfter(starting, new VmInput.ReplicaStarted(onBeta, "pid 2", List.of()));
            assertThat(VmStateMachine.vmOf(started).terminatingReplicas()).isEmpty();
            var startingOnAlpha =
                    new Starting(starting.vm(), replicaId(EPOCH_8.next(), ALPHA, INCARNATION_2));
            assertThat(
                            VmStateMachine.vmOf(
                                            stateAfter(
                                                    startingOnAlpha,
                                                    new VmInput.ReplicaStarted(
                                                            startingOnAlpha.replicaId(),
                                                            "pid 2",
                                                            List.of())))
                                    .terminatingReplicas())
                    .containsExactly(BETA_REPLICA);
        }

        @Test
        void panickedGuestRestartsWithBothCopiesUpToDate() {
            var stopping =
                    (Stopping) stateAfter(MIRRORED, new VmInput.GuestPanicked(ALPHA_REPLICA));
            assertThat(stopping.vm().mirror()).contains(BETA_REPLICA);
            var starting =
                    stateAfter(stopping, new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, ""));
            assertThat(ReplicaIds.current(starting))
                    .contains(replicaId(EPOCH_8.next(), ALPHA, INCARNATION_2));
            assertThat(VmStateMachine.vmOf(starting).upToDateServers())
                    .containsExactly(ALPHA, BETA);
        }

        /** Beta is chosen because it has the disks, although gamma has more free memory. */
        @Test
        void repeatedlyFailingVmRestartsOnMirrorServer() {
            var threeServers =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            upServer(BETA, INCARNATION_1, 2048),
                            upServer(GAMMA, INCARNATION_1, 8192));
            var vm =
                    vmWithMirroredDisk()
                            .withConsecutiveFailures(4)
                            .withUpToDateDisksOn(ALPHA, BETA);
            var backingOff = new VmState.BackingOff(vm, ALPHA_REPLICA, Duration.ofSeconds(4));
            assertThat(stateAfter(backingOff, threeServers, new VmInput.BackOffElapsed(EPOCH_7)))
                    .isInstanceOfSatisfying(
                            Placing.class, next -> assertThat(next.candidate()).isEqualTo(BETA));
        }
    }

    @Nested
    class Shutdown {
        @Test
        void keepsMirrorUntilGuestHasStopped() {
            var decision = assertAccepted(MIRRORED, BOTH_SERVERS_UP, new VmInput.Stop(false));
            assertThat(decision.actions())
                    .containsExactly(new VmAction.StopReplica(ALPHA_REPLICA, false));
            var stopping = (Stopping) applyEvents(MIRRORED, decision.events());
            assertThat(ReplicaIds.secondary(stopping)).contains(BETA_REPLICA);
            assertThat(VmPendingActions.pendingActions(stopping)).doesNotContain(STOP_MIRROR);
            assertIgnored(stopping, BOTH_SERVERS_UP, new VmInput.ReplicaSeen(BETA_REPLICA));

            var exitDecision =
                    assertAccepted(
                            stopping,
                            BOTH_SERVERS_UP,
                            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, ""));
            assertThat(exitDecision.actions()).contains(STOP_MIRROR);
            var stopped = (Stopped) applyEvents(stopping, exitDecision.events());
            assertThat(stopped.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            assertThat(VmPendingActions.pendingActions(stopped)).contains(STOP_MIRROR);
            var cleanedUp =
                    stateAfter(stopped, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
            assertThat(VmPendingActions.pendingActions(cleanedUp)).isEmpty();
            assertThat(stateAfter(cleanedUp, ONLY_BETA_UP, new VmInput.Start()))
                    .isInstanceOfSatisfying(
                            Placing.class, next -> assertThat(next.candidate()).isEqualTo(BETA));
        }

        @Test
        void deletionWaitsForMirrorToTerminate() {
            var stopping = stateAfter(MIRRORED, new VmInput.Delete(true));
            var stopped =
                    stateAfter(stopping, new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, ""));
            assertThat(stopped).isInstanceOf(Stopped.class);
            assertThat(
                            stateAfter(
                                    stopped,
                                    new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, "")))
                    .isEqualTo(
                            new VmState.Absent(
                                    EPOCH_8, DiskChange.orphanedDisksAfterDeletion(MIRRORED.vm())));
        }

        @Test
        void stopRequestAbortsInitialSync() {
            assertThat(assertAccepted(SYNCING, BOTH_SERVERS_UP, new VmInput.Stop(true)).actions())
                    .containsExactly(STOP_MIRROR, new VmAction.StopReplica(ALPHA_REPLICA, true));
            var goingSolo = stateAfter(SYNCING, new VmInput.Stop(false));
            assertThat(
                            stateAfter(
                                    goingSolo,
                                    new VmInput.SoloStarted(
                                            ALPHA_REPLICA, BETA_REPLICA, List.of())))
                    .isInstanceOf(Stopping.class);
        }

        @Test
        void serverLossDuringStopLeavesBothCopiesUpToDate() {
            var stopping = stateAfter(MIRRORED, new VmInput.Stop(false));
            var failingOver =
                    (FailingOver) stateAfter(stopping, ONLY_BETA_UP, serverLost(ALPHA_REPLICA));
            assertThat(failingOver.vm().upToDateServers()).containsExactly(ALPHA, BETA);
            assertThat(VmPendingActions.pendingActions(failingOver)).contains(STOP_MIRROR);
            var withoutMirror =
                    stateAfter(
                            failingOver, new VmInput.ReplicaGone(BETA_REPLICA, Cause.STOPPED, ""));
            assertThat(VmStateMachine.vmOf(withoutMirror).mirror()).isEmpty();
            assertThat(VmStateMachine.vmOf(withoutMirror).upToDateServers())
                    .containsExactly(ALPHA, BETA);
        }
    }

    @Nested
    class UpgradeToLockstep {
        private static final VmDecisionContext DIFFERENT_QEMUS =
                context(
                        upServer(ALPHA, INCARNATION_2, 8192),
                        upServer(BETA, INCARNATION_1, 4096, Samples.OLDER_QEMU));

        @Test
        void keepsMirrorUntilSomeServerCanHostSecondary() {
            var upgraded =
                    (Running)
                            stateAfter(
                                    MIRRORED,
                                    DIFFERENT_QEMUS,
                                    new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
            assertThat(upgraded.vm().mirror()).contains(BETA_REPLICA);
            assertThat(upgraded.vm().pairingAttempts().refusals()).hasSize(1);
            assertThat(VmPendingActions.pendingActions(upgraded))
                    .contains(new VmAction.Reserve(BETA, EPOCH_8, 0));
            assertIgnored(upgraded, DIFFERENT_QEMUS, TICK);
            assertThat(VmExplanation.of(upgraded, DIFFERENT_QEMUS.view()))
                    .contains("must match")
                    .contains("mirrored to server beta");
            assertThat(stateAfter(upgraded, BOTH_SERVERS_UP, TICK))
                    .isInstanceOf(VmState.GoingSolo.class);
        }

        @Test
        void keepsMirrorWhenLevelIsLoweredAgain() {
            var upgraded =
                    stateAfter(
                            MIRRORED,
                            DIFFERENT_QEMUS,
                            new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
            var downgraded =
                    (Running)
                            stateAfter(
                                    upgraded,
                                    DIFFERENT_QEMUS,
                                    new VmInput.SetProtectionLevel(ProtectionLevel.RESTART));
            assertThat(downgraded.vm().mirror()).contains(BETA_REPLICA);
            assertThat(downgraded.vm().pairingAttempts().refusals()).isEmpty();
        }
    }

    @Nested
    class Maintenance {
        private static final Syncing MIGRATING =
                new Syncing(
                        vmWithMirroredDisk().withGrantedEpoch(EPOCH_8),
                        ALPHA_REPLICA,
                        BETA_REPLICA,
                        SyncStage.MIGRATION,
                        40);

        private static VmDecisionContext withoutQemuInfo(VmDecisionContext context) {
            return context(
                    context.view().servers().stream()
                            .map(server ->
                                    new ServerView(
                                            server.name(),
                                            server.incarnation(),
                                            server.live(),
                                            server.reachable(),
                                            false,
                                            server.quarantined(),
                                            server.fencingSuspended(),
                                            server.freeMiB(),
                                            server.memoryMiB(),
                                            server.maintenance(),
                                            Optional.empty()))
                            .toArray(ServerView[]::new));
        }

        @Test
        void dropsMirrorAndMigratesLive() {
            var goingSolo = stateAfter(MIRRORED, EVACUATING_ALPHA, TICK);
            var unmirrored =
                    stateAfter(goingSolo, EVACUATING_ALPHA, wentSolo(ALPHA_REPLICA, BETA_REPLICA));
            var cleanedUp = stateAfter(unmirrored, EVACUATING_ALPHA, replicaStopped(BETA_REPLICA));
            var reserveDecision = assertAccepted(cleanedUp, EVACUATING_ALPHA, TICK);
            var nextEpoch = EPOCH_8.next();
            assertThat(reserveDecision.actions())
                    .containsExactly(new VmAction.Reserve(BETA, nextEpoch, MEMORY_MIB));

            // The memory that the VM has reserved on beta no longer shows as free.
            var afterReservation =
                    context(
                            serverInMaintenance(ALPHA, INCARNATION_2, false),
                            upServer(BETA, INCARNATION_1, 0));
            var reserving = applyEvents(cleanedUp, reserveDecision.events());
            assertThat(VmPendingActions.pendingActions(reserving))
                    .contains(new VmAction.Reserve(BETA, nextEpoch, MEMORY_MIB));
            assertThat(alphaEvacuationStatuses((Present) reserving, afterReservation, false))
                    .allMatch(VmEvacuationStatus::inProgress);
            var granted =
                    assertAccepted(
                            reserving,
                            afterReservation,
                            new VmInput.Reserved(BETA, INCARNATION_1, nextEpoch));
            var target = new ReplicaId(ALPHA_REPLICA.vm(), nextEpoch, BETA, INCARNATION_1);
            var syncing = (Syncing) applyEvents(reserving, granted.events());
            assertThat(syncing.purpose()).isEqualTo(PairPurpose.MIGRATION);
            var prepare =
                    new VmAction.PrepareSecondary(
                            target,
                            ALPHA_REPLICA,
                            PairPurpose.MIGRATION,
                            syncing.vm().spec(),
                            syncing.vm().diskHistory());
            var reserve = new VmAction.Reserve(BETA, nextEpoch, MEMORY_MIB);
            assertThat(granted.actions()).containsExactly(prepare);
            assertThat(VmPendingActions.pendingActions(syncing)).contains(reserve, prepare);

            var confirmed = new VmInput.SyncConfirmed(ALPHA_REPLICA, target);
            assertThat(assertAccepted(syncing, EVACUATING_ALPHA, confirmed).actions())
                    .containsExactly(
                            new VmAction.GoSolo(target, ALPHA_REPLICA),
                            new VmAction.StopReplica(ALPHA_REPLICA, true));
            var resuming = (GoingSolo) stateAfter(syncing, EVACUATING_ALPHA, confirmed);
            assertThat(resuming.vm().upToDateServers())
                    .as("servers with up-to-date disks")
                    .containsExactly(BETA);
            var migrated =
                    (Present)
                            stateAfter(resuming, EVACUATING_ALPHA, wentSolo(target, ALPHA_REPLICA));
            assertThat(migrated)
                    .isInstanceOfSatisfying(
                            Running.class, s -> assertThat(s.replicaId()).isEqualTo(target));
            assertThat(migrated.vm().spec().level()).isEqualTo(ProtectionLevel.RESTART);
            var sourceTerminated =
                    (Present) stateAfter(migrated, EVACUATING_ALPHA, replicaStopped(ALPHA_REPLICA));
            assertThat(alphaEvacuationStatuses(sourceTerminated, EVACUATING_ALPHA, false))
                    .extracting(VmEvacuationStatus::reason)
                    .containsExactly("releasing its reserved memory");
        }

        private static VmInput wentSolo(ReplicaId winner, ReplicaId loser) {
            return new VmInput.SoloStarted(winner, loser, List.of());
        }

        private static VmInput replicaStopped(ReplicaId replica) {
            return new VmInput.ReplicaGone(replica, Cause.STOPPED, "");
        }

        @Test
        void cancelsMigrationWhenMaintenanceEnds() {
            assertThat(stateAfter(MIGRATING, BOTH_SERVERS_UP, TICK))
                    .isInstanceOfSatisfying(
                            GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(ALPHA_REPLICA));
        }

        @Test
        void cancelsMigrationWhenUpgradedToLockstep() {
            var upgrade = new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM);
            var goingSolo = stateAfter(MIGRATING, EVACUATING_ALPHA, upgrade);
            assertThat(goingSolo)
                    .isInstanceOfSatisfying(
                            GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(ALPHA_REPLICA));
        }

        @Test
        void retriesFailedMigrationWithoutCreatingMirrorFirst() {
            var refusals = List.of(new PlacementRefusal(BETA, "migration failed", true));
            var unmirrored =
                    new Running(
                            vmWithMirroredDisk()
                                    .withGrantedEpoch(EPOCH_8)
                                    .withPairingAttempts(1, refusals),
                            ALPHA_REPLICA);
            assertThat(alphaEvacuationStatuses(unmirrored, EVACUATING_ALPHA, false))
                    .allMatch(VmEvacuationStatus::inProgress);
            assertThat(
                            assertAccepted(
                                            unmirrored,
                                            EVACUATING_ALPHA,
                                            new VmInput.BackOffElapsed(EPOCH_8))
                                    .actions())
                    .containsExactly(new VmAction.Reserve(BETA, EPOCH_8.next(), MEMORY_MIB));
        }

        @Test
        void abortsMirrorSyncInFavorOfMigration() {
            assertIgnored(MIGRATING, EVACUATING_ALPHA, TICK);
            assertIgnored(SYNCING, BOTH_SERVERS_UP, TICK);
            assertThat(stateAfter(SYNCING, EVACUATING_ALPHA, TICK)).isInstanceOf(GoingSolo.class);
        }

        /** A successful mirror sync does not show that a migration would now succeed. */
        @Test
        void newMirrorDoesNotResetMigrationFailures() {
            var failedRepeatedly =
                    vmWithMirroredDisk()
                            .withGrantedEpoch(EPOCH_8)
                            .withPairingAttempts(5, List.of());
            var syncing =
                    new Syncing(
                            failedRepeatedly, ALPHA_REPLICA, BETA_REPLICA, SyncStage.MIRROR, 100);
            var confirmed = new VmInput.SyncConfirmed(ALPHA_REPLICA, BETA_REPLICA);
            var mirrored = (Running) stateAfter(syncing, EVACUATING_ALPHA, confirmed);
            assertThat(mirrored.vm().pairingAttempts().failures()).isEqualTo(5);
            assertThat(assertAccepted(mirrored, EVACUATING_ALPHA, new VmInput.Stabilized(EPOCH_8)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(
                                            new VmAction.ScheduleFailureCountReset(
                                                    VmRecovery.STABLE_RUN_TIME, EPOCH_8))));
            assertThat(stateAfter(mirrored, EVACUATING_ALPHA_WITH_RESTART, TICK))
                    .isInstanceOf(Stopping.class);
        }

        @Test
        void givesUpMigrationAfterFiveFailures() {
            var failed =
                    new Running(
                            vmWithMirroredDisk().withPairingAttempts(5, List.of()), ALPHA_REPLICA);
            assertThat(
                            EvacuationPolicy.isReadyToMigrate(
                                    failed.vm(), ALPHA_REPLICA, EVACUATING_ALPHA.view()))
                    .isFalse();
            var belowLimit = vmWithMirroredDisk().withPairingAttempts(4, List.of());
            assertThat(
                            EvacuationPolicy.isReadyToMigrate(
                                    belowLimit, ALPHA_REPLICA, EVACUATING_ALPHA.view()))
                    .isTrue();
            assertThat(stateAfter(failed, EVACUATING_ALPHA_WITH_RESTART, TICK))
                    .isNotInstanceOf(Pairing.class);
        }

        /** The VM must restart on beta even while its mirror there is still terminating. */
        @Test
        void restartsOnMirrorServerWhenMigrationIsImpossible() {
            var context =
                    context(
                            Samples.serverInMaintenance(ALPHA, INCARNATION_2, true),
                            upServer(BETA, INCARNATION_1, 4096, Samples.OLDER_QEMU));
            // A server that has just joined has not reported its QEMU version yet. The restart
            // waits for that report, which may show that a live migration is possible.
            assertIgnored(MIRRORED, withoutQemuInfo(EVACUATING_ALPHA_WITH_RESTART), TICK);
            var stopping = (Stopping) stateAfter(MIRRORED, context, TICK);
            assertThat(stopping.kill()).isFalse();
            assertThat(
                            stateAfter(
                                    stopping,
                                    context,
                                    new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.POWERED_OFF, "")))
                    .isInstanceOfSatisfying(
                            Placing.class, next -> assertThat(next.candidate()).isEqualTo(BETA));
        }

        @Test
        void evacuationStatusDescribesCurrentStep() {
            for (var state : List.<Present>of(PAIRING, SYNCING, MIRRORED, MIGRATING)) {
                assertThat(alphaEvacuationStatuses(state, EVACUATING_ALPHA, false))
                        .singleElement()
                        .matches(VmEvacuationStatus::inProgress)
                        .matches(status -> status.reason().contains("migrat"));
            }
            var restartAllowed = withoutQemuInfo(EVACUATING_ALPHA_WITH_RESTART);
            for (var state : List.of(PAIRING, SYNCING)) {
                assertThat(alphaEvacuationStatuses(state, restartAllowed, true))
                        .containsExactly(
                                new VmEvacuationStatus(
                                        ALPHA_REPLICA.vm(),
                                        true,
                                        "will restart on server beta once its disks are synced"));
            }
            assertThat(alphaEvacuationStatuses(MIRRORED, restartAllowed, true))
                    .containsExactly(
                            new VmEvacuationStatus(
                                    ALPHA_REPLICA.vm(), true, "restarting on another server"));
            assertThat(alphaEvacuationStatuses(UNMIRRORED, restartAllowed, true))
                    .containsExactly(
                            new VmEvacuationStatus(
                                    ALPHA_REPLICA.vm(),
                                    true,
                                    "only this server has its disks. Looking for a second server."));
            for (var state : List.<Present>of(PAIRING, SYNCING, MIRRORED)) {
                assertThat(alphaEvacuationStatuses(state, withoutQemuInfo(EVACUATING_ALPHA), false))
                        .singleElement()
                        .matches(status -> !status.inProgress())
                        .matches(status ->
                                status.reason().contains("maintenance alpha --restart-vms"));
            }
        }

        @Test
        void abortsSyncWhenTargetIsBeingEvacuated() {
            assertThat(stateAfter(SYNCING, EVACUATING_BETA, TICK)).isInstanceOf(GoingSolo.class);
        }

        @Test
        void listsVmsWithoutMirrorAsUnprotected() {
            var unmirrored = (Running) stateAfter(UNMIRRORED, EVACUATING_BETA, TICK);
            assertThat(VmEvacuationStatus.unprotectedVms(BETA, List.of(unmirrored)))
                    .containsExactly(ALPHA_REPLICA.vm());
            assertThat(VmEvacuationStatus.unprotectedVms(BETA, List.of(MIRRORED))).isEmpty();
        }
    }

    @Nested
    class Explanation {
        @Test
        void describesEachState() {
            assertThat(VmExplanation.of(PAIRING, BOTH_SERVERS_UP.view()))
                    .contains("alpha without a mirror", "on server beta");
            assertThat(VmExplanation.of(SYNCING, BOTH_SERVERS_UP.view()))
                    .contains("on server alpha", "beta is syncing disks: 0%");
            assertThat(VmExplanation.protection(SYNCING, BOTH_SERVERS_UP.view()))
                    .isEqualTo(Protection.SYNCING);
            assertThat(VmExplanation.of(MIRRORED, BOTH_SERVERS_UP.view()))
                    .isEqualTo(
                            "Running on server alpha, with disks mirrored to server beta. If its server fails, the VM restarts from the mirror.");
            assertThat(VmExplanation.protection(MIRRORED, BOTH_SERVERS_UP.view()))
                    .isEqualTo(Protection.PROTECTED);
        }

        @Test
        void protectionDependsOnCapacityOfMirrorServer() {
            var threeServers =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            upServer(BETA, INCARNATION_1, 2048),
                            upServer(GAMMA, INCARNATION_3, 8192));
            assertThat(VmExplanation.protection(MIRRORED, threeServers.view()))
                    .isEqualTo(Protection.PROTECTED);
            var noCapacity =
                    context(
                            upServer(ALPHA, INCARNATION_2, 8192),
                            upServer(BETA, INCARNATION_1, 512),
                            upServer(GAMMA, INCARNATION_3, 8192));
            assertThat(VmExplanation.protection(MIRRORED, noCapacity.view()))
                    .isEqualTo(Protection.DEGRADED);
            assertThat(VmExplanation.of(MIRRORED, noCapacity.view()))
                    .contains("could not restart from the mirror");
        }

        @Test
        void reportsUnprotectedWhileDisarmed() {
            assertThat(VmExplanation.of(MIRRORED, FAILOVER_DISARMED.view()))
                    .contains("Not protected", "disarmed");
            assertThat(VmExplanation.protection(MIRRORED, FAILOVER_DISARMED.view()))
                    .isEqualTo(Protection.DEGRADED);
        }

        @Test
        void reportsThatNoOtherServerExists() {
            var singleServer = context(upServer(ALPHA, INCARNATION_2, 8192));
            assertThat(VmExplanation.of(UNMIRRORED, singleServer.view()))
                    .contains("Only this server has")
                    .contains("no other server to replicate to");
        }
    }

    @Nested
    class PendingActions {
        @Test
        void checksMirrorAndRenewsItsReservation() {
            assertThat(VmPendingActions.pendingActions(MIRRORED))
                    .containsExactly(
                            new VmAction.CheckRunning(ALPHA_REPLICA, ProtectionLevel.RESTART),
                            new VmAction.CheckIncarnation(ALPHA, INCARNATION_2),
                            new VmAction.Reserve(ALPHA, EPOCH_7, MEMORY_MIB),
                            new VmAction.CheckRunning(BETA_REPLICA, ProtectionLevel.RESTART),
                            new VmAction.CheckIncarnation(BETA, INCARNATION_1),
                            new VmAction.Reserve(BETA, EPOCH_8, 0));
        }

        @Test
        void killsDiscoveredReplicaUnlessItIsTheMirror() {
            assertIgnored(MIRRORED, BOTH_SERVERS_UP, new VmInput.ReplicaSeen(BETA_REPLICA));
            assertThat(
                            assertAccepted(
                                            UNMIRRORED,
                                            BOTH_SERVERS_UP,
                                            new VmInput.ReplicaSeen(
                                                    replicaId(EPOCH_7, BETA, INCARNATION_1)))
                                    .actions())
                    .containsExactly(
                            new VmAction.StopReplica(
                                    replicaId(EPOCH_7, BETA, INCARNATION_1), true));
        }
    }
}
