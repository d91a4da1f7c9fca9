package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the loss of a disk copy while the guest shuts down. */
class ShutdownFaultsTest {
    private static final VmInput STOP = new VmInput.Stop(false);
    private static final VmInput DISK_FAILED = new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO");
    private static final VmInput MIRROR_LOST =
            new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "a write failed");
    private static final VmInput CHECKPOINTS_HELD = new VmInput.CheckpointsHeld(ALPHA_REPLICA);
    private static final VmInput STOPPED =
            new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, "stopped on request");

    private Instant time = NOW;
    private ClusterView view = Samples.BOTH_SERVERS_UP.view();
    private VmState.Present state = Samples.runningWithMirror();

    private List<VmAction> apply(VmInput input) {
        time = time.plusSeconds(1);
        var context = new VmDecisionContext(time, "witness", view, List.of(), true);
        if (!(VmStateMachine.decide(state, context, input)
                instanceof Decision.Accepted<VmEvent, VmAction> accepted)) {
            return List.of();
        }
        if (state instanceof VmState.Stopping) {
            VmDecisionInvariants.check(state, input, accepted);
        }
        state = (VmState.Present) Samples.applyEvents(state, accepted.events());
        return accepted.actions();
    }

    private void assertShuttingDown() {
        assertThat(state)
                .isInstanceOfSatisfying(
                        VmState.Stopping.class, stopping -> assertThat(stopping.kill()).isFalse());
    }

    @Test
    void shutdownContinuesOnTheMirrorsDisks() {
        apply(STOP);
        var borrow = new VmAction.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA);

        assertThat(apply(DISK_FAILED)).containsExactly(borrow);

        assertShuttingDown();
        assertThat(ShutdownFaults.pendingActions((VmState.Stopping) state)).contains(borrow);
        apply(STOPPED);
        assertThat(state).isInstanceOf(VmState.Stopped.class);
        assertThat(state.vm().upToDateServers()).containsExactly(BETA);
    }

    @Test
    void shutdownContinuesWithoutTheMirror() {
        apply(STOP);
        var goSolo = new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA);

        assertThat(apply(MIRROR_LOST)).contains(goSolo);

        assertShuttingDown();
        assertThat(apply(MIRROR_LOST)).as("a repeated report").containsExactly(goSolo);
        apply(STOPPED);
        assertThat(state.vm().upToDateServers()).containsExactly(ALPHA);
    }

    @Test
    void rebootStartsFromTheCopyThatHasEveryWrite() {
        apply(STOP);
        apply(new VmInput.Start());

        apply(DISK_FAILED);
        apply(STOPPED);

        assertThat(state)
                .isInstanceOfSatisfying(
                        VmState.Placing.class,
                        placing -> assertThat(placing.candidate()).isEqualTo(BETA));
        assertThat(state.vm().failoverCount()).isZero();
    }

    @Test
    void stallIsWaitedOutUntilTheDiskCountsAsHung() {
        var stall = new VmInput.DiskStalled(ALPHA_REPLICA, "no response");
        apply(STOP);
        assertThat(apply(stall)).isEmpty();

        hangDiskOfAlpha();

        assertThat(apply(stall))
                .containsExactly(new VmAction.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA));
    }

    @Test
    void serversOfTheLastReleaseKeepBothCopies() {
        apply(STOP);

        assertThat(VmStateMachine.decide(state, Samples.BOTH_SERVERS_UP, MIRROR_LOST))
                .isInstanceOf(Decision.Ignored.class);
    }

    @Test
    void stoppedVmSaysThatItWasKilledAfterLosingBothCopies() {
        apply(STOP);
        apply(DISK_FAILED);
        apply(MIRROR_LOST);
        apply(STOPPED);

        assertThat(VmExplanation.of(state, view))
                .startsWith("Stopped at")
                .contains("the mirror on server beta was lost");
    }

    @Test
    void silentSecondaryDoesNotHoldUpAStop() {
        enterLockstep();
        apply(STOP);
        apply(CHECKPOINTS_HELD);
        view = view.withServer(view.server(BETA).orElseThrow().withReachable(false));

        assertThat(apply(new VmInput.Tick()))
                .contains(new VmAction.GoSolo(ALPHA_REPLICA, BETA_REPLICA));
    }

    @Test
    void secondaryCanTakeOverUntilTheLastCheckpointHasEnded() {
        var hold = new VmAction.HoldCheckpoints(ALPHA_REPLICA);
        enterLockstep();
        assertThat(apply(CHECKPOINTS_HELD)).as("a reply to a canceled request").isEmpty();

        assertThat(apply(STOP)).containsExactly(hold);
        assertThat(apply(new VmInput.Tick())).containsExactly(hold);
        assertThat(VmExplanation.of(state, view)).startsWith("About to shut down");

        assertThat(apply(new VmInput.ReplicaHung(ALPHA_REPLICA, VmInput.ReplicaHung.DISK_STALLED)))
                .contains(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
        assertThat(apply(new VmInput.SoloStarted(BETA_REPLICA, ALPHA_REPLICA, List.of())))
                .contains(new VmAction.StopReplica(BETA_REPLICA, false));
    }

    @Test
    void levelChangeLeavesAHungPrimaryToTheTakeover() {
        enterLockstep();
        apply(new VmInput.SetProtectionLevel(ProtectionLevel.COMPONENT));
        assertThat(VmExplanation.of(state, view)).contains("about to leave lockstep");
        hangDiskOfAlpha();

        assertThat(apply(new VmInput.Tick())).isEmpty();

        assertThat(apply(new VmInput.ReplicaHung(ALPHA_REPLICA, VmInput.ReplicaHung.DISK_STALLED)))
                .contains(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
    }

    private void hangDiskOfAlpha() {
        var hung =
                new Component(
                        Component.Kind.DISK, "/srv", Component.Health.FAILED, Component.DISK_HUNG);
        view = view.withServer(view.server(ALPHA).orElseThrow().withComponents(List.of(hung)));
    }

    private void enterLockstep() {
        apply(new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
        apply(new VmInput.ConversionConfirmed(state.vm().epoch()));
        assertThat(state).isInstanceOf(VmState.Lockstep.class);
    }

    @Test
    void guestThatIsBeingKilledKeepsBothCopies() {
        apply(new VmInput.Stop(true));

        assertThat(apply(MIRROR_LOST)).isEmpty();
        assertThat(apply(DISK_FAILED)).isEmpty();

        assertThat(state.vm().upToDateServers()).containsExactly(ALPHA, BETA);
    }

    @Test
    void lockstepGuestShutsDownWithAMirror() {
        enterLockstep();

        apply(STOP);
        apply(CHECKPOINTS_HELD);
        apply(new VmInput.Tick());
        assertThat(VmExplanation.stateName(state)).isEqualTo("GoingSolo");
        assertThat(VmExplanation.of(state, view)).startsWith("About to shut down on server alpha");
        apply(new VmInput.ConversionConfirmed(state.vm().epoch()));

        assertShuttingDown();
        assertThat(state.vm().mirror()).contains(BETA_REPLICA);
        apply(STOPPED);
        assertThat(state.vm().upToDateServers()).containsExactly(ALPHA, BETA);
    }

    @Test
    void lastFailureNamesTheFaultThatKilledTheGuestDuringAFailover() {
        state =
                (VmState.Present)
                        Samples.applyEvents(
                                state,
                                List.of(
                                        new VmEvent.FailoverBegan(
                                                NOW, 1, "the first fault", ALPHA_REPLICA, false)));

        apply(new VmInput.GuestPanicked(ALPHA_REPLICA));
        var context = new VmDecisionContext(time, "witness", Samples.NO_SERVERS.view());
        var decision = VmStateMachine.decide(state, context, STOPPED);

        assertThat(((Decision.Accepted<VmEvent, VmAction>) decision).events())
                .contains(
                        new VmEvent.ReplicaEnded(time, ALPHA_REPLICA, "guest kernel panic", true));
    }
}
