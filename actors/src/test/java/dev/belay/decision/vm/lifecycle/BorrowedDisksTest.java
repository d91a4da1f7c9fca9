package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.EVACUATING_BETA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.MIGRATION_ADDRESS;
import static dev.belay.decision.Samples.MIRROR_ADDRESS;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.JournalGuard;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests a VM on alpha whose local disk fails. The VM keeps running on the disks of its mirror on
 * beta (the disk lender), and then migrates to beta. In the migration's last state, {@code
 * GoingSolo}, one replica (the winner) continues alone.
 */
class BorrowedDisksTest {
    private static final Running MIRRORED =
            new Running(
                    vmWithMirroredDisk()
                            .withGrantedEpoch(EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);
    private static final VmInput DISK_FAILED = new VmInput.DiskFailed(ALPHA_REPLICA, "root", "EIO");
    private static final VmInput TICK = new VmInput.Tick();
    private static final VmInput GUEST_MEMORY_SENT =
            new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA);
    private static final VmAction BORROW_DISKS =
            new VmAction.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA);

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

    private static Running borrowingDisksState() {
        return (Running) stateAfter(MIRRORED, DISK_FAILED);
    }

    private static Syncing migratingState() {
        return (Syncing) stateAfter(borrowingDisksState(), TICK);
    }

    private static void assertIgnored(VmState state, VmDecisionContext context, VmInput input) {
        assertThat(VmStateMachine.decide(state, context, input)).isInstanceOf(Ignored.class);
    }

    /**
     * The local copy is marked outdated before any further write is acknowledged (safety rule 2).
     */
    @Test
    void borrowsMirrorDisksAfterLocalCopyIsMarkedOutdated() {
        var decision = assertAccepted(MIRRORED, BOTH_SERVERS_UP, DISK_FAILED);
        var outdated =
                new VmEvent.LocalDisksOutdated(
                        NOW, ALPHA_REPLICA, BETA_REPLICA, "disk root failed: EIO");
        assertThat(decision.events()).containsExactly(outdated);
        assertThat(decision.actions()).containsExactly(BORROW_DISKS);
        assertThat(outdated.guards())
                .containsExactly(
                        new JournalGuard.Grants(ALPHA, INCARNATION_2),
                        new JournalGuard.Grants(BETA, INCARNATION_1));
        assertThat(borrowingDisksState().vm().upToDateServers()).containsExactly(BETA);
        assertThat(VmPendingActions.pendingActions(borrowingDisksState())).contains(BORROW_DISKS);
        assertThat(VmExplanation.of(borrowingDisksState(), BOTH_SERVERS_UP.view()))
                .contains("without its local disk copy", "mirror on server beta");
        assertThat(VmExplanation.protection(borrowingDisksState(), BOTH_SERVERS_UP.view()))
                .isEqualTo(Protection.DEGRADED);
    }

    @Test
    void borrowsMirrorDisksWhenLocalDiskStalls() {
        assertThat(stateAfter(MIRRORED, new VmInput.DiskStalled(ALPHA_REPLICA, "timed out")))
                .isEqualTo(borrowingDisksState());
        // Without a mirror, the guest can only wait for the disk to respond.
        assertIgnored(
                new Running(vmWithMirroredDisk(), ALPHA_REPLICA),
                BOTH_SERVERS_UP,
                new VmInput.DiskStalled(ALPHA_REPLICA, "timed out"));
    }

    /** No sensor has reported the disk yet. */
    @Test
    void failoverReportSaysWhyTheGuestLeftItsDisk() {
        var context =
                new VmDecisionContext(
                        NOW,
                        "witness",
                        BOTH_SERVERS_UP.view(),
                        List.of(),
                        false,
                        false,
                        false,
                        Optional.of("timed out"));

        var state = (GoingSolo) stateAfter(migratingState(), context, GUEST_MEMORY_SENT);

        assertThat(state.vm().failover().orElseThrow().cause()).contains("alpha", "timed out");
    }

    @Test
    void ignoresFurtherLocalDiskFailures() {
        assertIgnored(borrowingDisksState(), BOTH_SERVERS_UP, DISK_FAILED);
        assertIgnored(migratingState(), BOTH_SERVERS_UP, DISK_FAILED);
    }

    @Test
    void migratesToMirrorServer() {
        var decision = assertAccepted(borrowingDisksState(), BOTH_SERVERS_UP, TICK);
        assertThat(decision.actions())
                .contains(new VmAction.Reserve(BETA, EPOCH_8, 1024))
                .anyMatch(action ->
                        action instanceof VmAction.PrepareSecondary prepare
                                && prepare.secondary().equals(BETA_REPLICA)
                                && prepare.purpose() == PairPurpose.MIGRATION);
        assertThat(migratingState().stage()).isEqualTo(SyncStage.MIGRATION);
        assertIgnored(
                migratingState(),
                BOTH_SERVERS_UP,
                new VmInput.SecondaryReady(BETA_REPLICA, MIRROR_ADDRESS));
        assertThat(
                        assertAccepted(
                                        migratingState(),
                                        BOTH_SERVERS_UP,
                                        new VmInput.SecondaryReady(BETA_REPLICA, MIGRATION_ADDRESS))
                                .actions())
                .containsExactly(
                        new VmAction.StartSync(ALPHA_REPLICA, BETA_REPLICA, MIGRATION_ADDRESS));
        var solo = (GoingSolo) stateAfter(migratingState(), GUEST_MEMORY_SENT);
        assertThat(solo.winner()).isEqualTo(BETA_REPLICA);
        assertThat(solo.vm().upToDateServers()).containsExactly(BETA);
        assertThat(solo.vm().mirror()).isEmpty();
    }

    /** The mirror is the VM's only up-to-date disk copy. */
    @Test
    void keepsMirrorWhenMigrationFails() {
        var syncFailed = new VmInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "no bridge br0");
        var decision = assertAccepted(migratingState(), BOTH_SERVERS_UP, syncFailed);
        assertThat(decision.actions())
                .contains(BORROW_DISKS)
                .noneMatch(action -> action instanceof VmAction.StopReplica);
        var running = (Running) applyEvents(migratingState(), decision.events());
        assertThat(running.vm().diskLender()).contains(BETA_REPLICA);
        assertThat(running.vm().terminatingReplicas()).isEmpty();
        assertIgnored(running, BOTH_SERVERS_UP, TICK);
        assertThat(stateAfter(running, new VmInput.BackOffElapsed(EPOCH_8)))
                .isInstanceOf(Syncing.class);
    }

    @Test
    void keepsBorrowingDisksWhileMirrorServerHasNoCapacity() {
        var betaFull =
                context(upServer(ALPHA, INCARNATION_2, 8192), upServer(BETA, INCARNATION_1, 512));
        var waiting = (Running) stateAfter(borrowingDisksState(), betaFull, TICK);
        assertThat(waiting.vm().diskLender()).contains(BETA_REPLICA);
        assertThat(VmExplanation.of(waiting, betaFull.view())).contains("beta: only 512 MiB");
        assertIgnored(waiting, betaFull, TICK);
        assertThat(stateAfter(waiting, TICK)).isInstanceOf(Syncing.class);
        assertThat(stateAfter(borrowingDisksState(), EVACUATING_BETA, TICK))
                .isInstanceOf(Running.class);
    }

    @Test
    void restartsOnMirrorServerWhenBorrowedDisksDisconnect() {
        for (var state : List.of(borrowingDisksState(), migratingState())) {
            for (var loss :
                    List.of(
                            new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "no heartbeat"),
                            new VmInput.ReplicaGone(BETA_REPLICA, Cause.DIED, "crashed"))) {
                var stopping = (Stopping) stateAfter(state, loss);
                assertThat(stopping.vm().upToDateServers()).containsExactly(BETA);
                var next =
                        stateAfter(
                                stopping,
                                new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, "killed"));
                assertThat(next)
                        .isInstanceOfSatisfying(
                                Placing.class,
                                placing -> assertThat(placing.candidate()).isEqualTo(BETA));
            }
        }
    }

    @Test
    void onlyMirrorIsUpToDateAfterVmServerIsLost() {
        var failingOver =
                stateAfter(
                        borrowingDisksState(),
                        ONLY_BETA_UP,
                        new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()));
        assertThat(VmStateMachine.vmOf(failingOver).upToDateServers()).containsExactly(BETA);
    }

    /** Once its memory has been sent, the guest never resumes on the source. */
    @Test
    void restartsWhenTransferredGuestCannotResumeOnTarget() {
        assertThat(stateAfter(borrowingDisksState(), GUEST_MEMORY_SENT))
                .isInstanceOf(Stopping.class);
        assertThat(stateAfter(migratingState(), ONLY_ALPHA_UP, GUEST_MEMORY_SENT))
                .isInstanceOf(Stopping.class);
        var beta = upServer(BETA, INCARNATION_1, 4096);
        var unreachableBeta =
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
                        beta.qemu());
        // If beta is only unreachable, the VM waits: beta has the guest's complete state and may
        // respond again soon.
        assertIgnored(
                migratingState(),
                context(upServer(ALPHA, INCARNATION_2, 8192), unreachableBeta),
                GUEST_MEMORY_SENT);
    }

    private static final VmDecisionContext ONLY_ALPHA_UP =
            context(upServer(ALPHA, INCARNATION_2, 8192));

    @Test
    void allowsProtectionLevelChangeWhileBorrowingDisks() {
        for (var level : List.of(ProtectionLevel.COMPONENT, ProtectionLevel.SYSTEM)) {
            var changed =
                    (Running)
                            stateAfter(
                                    borrowingDisksState(), new VmInput.SetProtectionLevel(level));
            assertThat(changed.vm().diskLender()).contains(BETA_REPLICA);
            assertThat(stateAfter(changed, TICK)).isInstanceOf(Syncing.class);
        }
    }
}
