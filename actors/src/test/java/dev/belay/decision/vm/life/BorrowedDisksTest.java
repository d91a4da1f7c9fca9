package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.EMPTYING_BETA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.MIRROR_ADDRESS;
import static dev.belay.decision.Samples.ONLY_BETA;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.TARGET_ADDRESS;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.copied;
import static dev.belay.decision.Samples.view;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.model.JournalGuard;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** A VM on alpha whose disk there fails, in examples; beta has the copy. */
class BorrowedDisksTest {
    private static final Running MIRRORED =
            new Running(copied().at(E8).mirroredBy(SECONDARY).newestOn(ALPHA), RIGHT);
    private static final VmInput FAILED = new VmInput.DiskFailed(RIGHT, "root", "EIO");
    private static final VmInput TICK = new VmInput.Tick();
    private static final VmInput SENT = new VmInput.GuestSent(RIGHT, SECONDARY);
    private static final VmAction BORROW = new VmAction.BorrowDisks(RIGHT, SECONDARY);

    private static Accepted<VmEvent, VmAction> accepted(VmState state, Context now, VmInput input) {
        var decision = VmLife.decide(state, now, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        var accepted = (Accepted<VmEvent, VmAction>) decision;
        VmRules.check(state, input, accepted);
        return accepted;
    }

    private static VmState hears(VmState state, Context now, VmInput input) {
        return after(state, accepted(state, now, input).events());
    }

    private static VmState hears(VmState state, VmInput input) {
        return hears(state, BOTH, input);
    }

    private static Running borrowing() {
        return (Running) hears(MIRRORED, FAILED);
    }

    private static Copying following() {
        return (Copying) hears(borrowing(), TICK);
    }

    private static void assertIgnored(VmState state, Context now, VmInput input) {
        assertThat(VmLife.decide(state, now, input)).isInstanceOf(Ignored.class);
    }

    /** Its own disk is outdated before the guest hears that anything is written (safety.md 2). */
    @Test
    void itGoesOnOverTheCopyOnceTheJournalSaysSo() {
        var decision = accepted(MIRRORED, BOTH, FAILED);
        var left = new VmEvent.OwnDiskLeft(AT, RIGHT, SECONDARY, "disk root failed: EIO");
        assertThat(decision.events()).containsExactly(left);
        assertThat(decision.actions()).containsExactly(BORROW);
        assertThat(left.guards())
                .containsExactly(
                        new JournalGuard.Grants(ALPHA, I2), new JournalGuard.Grants(BETA, I1));
        assertThat(borrowing().vm().legs()).containsExactly(BETA);
        assertThat(VmPending.pending(borrowing())).contains(BORROW);
        assertThat(Explanation.of(borrowing(), BOTH.view()))
                .contains("without its local disk copy", "mirror on server beta");
        assertThat(Explanation.protection(borrowing(), BOTH.view())).isEqualTo(Protection.DEGRADED);
    }

    @Test
    void aDiskThatIsOnlySilentIsLeftToo() {
        assertThat(hears(MIRRORED, new VmInput.DiskSilent(RIGHT, "no answer")))
                .isEqualTo(borrowing());
        // The guest may go on when it answers; there is nothing else for it.
        assertIgnored(
                new Running(copied(), RIGHT), BOTH, new VmInput.DiskSilent(RIGHT, "no answer"));
    }

    @Test
    void whatItsOwnDiskSaysAfterwardsIsNoNews() {
        assertIgnored(borrowing(), BOTH, FAILED);
        assertIgnored(following(), BOTH, FAILED);
    }

    @Test
    void itFollowsItsDisks() {
        var decision = accepted(borrowing(), BOTH, TICK);
        assertThat(decision.actions())
                .contains(new VmAction.Reserve(BETA, E8, 1024))
                .anyMatch(action ->
                        action instanceof VmAction.PrepareSecondary to
                                && to.secondary().equals(SECONDARY)
                                && to.purpose() == PairPurpose.MIGRATION);
        assertThat(following().stage()).isEqualTo(CopyStage.MIGRATION);
        assertIgnored(following(), BOTH, new VmInput.SecondaryReady(SECONDARY, MIRROR_ADDRESS));
        assertThat(
                        accepted(
                                        following(),
                                        BOTH,
                                        new VmInput.SecondaryReady(SECONDARY, TARGET_ADDRESS))
                                .actions())
                .containsExactly(new VmAction.RaisePair(RIGHT, SECONDARY, TARGET_ADDRESS));
        var there = (GoingSolo) hears(following(), SENT);
        assertThat(there.winner()).isEqualTo(SECONDARY);
        assertThat(there.vm().legs()).containsExactly(BETA);
        assertThat(there.vm().mirror()).isEmpty();
    }

    /** The copy there is its only disk. */
    @Test
    void whatKeepsItsDisksIsNotGivenUpWithATry() {
        var failed = new VmInput.RaiseFailed(RIGHT, SECONDARY, "no bridge br0");
        var decision = accepted(following(), BOTH, failed);
        assertThat(decision.actions())
                .contains(BORROW)
                .noneMatch(action -> action instanceof VmAction.StopReplica);
        var again = (Running) after(following(), decision.events());
        assertThat(again.vm().lender()).contains(SECONDARY);
        assertThat(again.vm().ending()).isEmpty();
        assertIgnored(again, BOTH, TICK);
        assertThat(hears(again, new VmInput.BackOffOver(E8))).isInstanceOf(Copying.class);
    }

    @Test
    void withoutRoomThereItRunsOnAndSaysSo() {
        var full = context(view(ALPHA, I2, 8192), view(BETA, I1, 512));
        var waiting = (Running) hears(borrowing(), full, TICK);
        assertThat(waiting.vm().lender()).contains(SECONDARY);
        assertThat(Explanation.of(waiting, full.view())).contains("beta: only 512 MiB");
        assertIgnored(waiting, full, TICK);
        assertThat(hears(waiting, TICK)).isInstanceOf(Copying.class);
        assertThat(hears(borrowing(), EMPTYING_BETA, TICK)).isInstanceOf(Running.class);
    }

    @Test
    void withoutTheCopyItEndsAndStartsWhereThatIs() {
        for (var state : List.of(borrowing(), following())) {
            for (var loss :
                    List.of(
                            new VmInput.PartnerLost(RIGHT, SECONDARY, "silent"),
                            new VmInput.ReplicaGone(SECONDARY, Cause.DIED, "oops"))) {
                var stopping = (Stopping) hears(state, loss);
                assertThat(stopping.vm().legs()).containsExactly(BETA);
                var next = hears(stopping, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, "killed"));
                assertThat(next)
                        .isInstanceOfSatisfying(
                                Placing.class,
                                placing -> assertThat(placing.candidate()).isEqualTo(BETA));
            }
        }
    }

    @Test
    void itsServersLossHasItStartAtTheCopyAlone() {
        var failing = hears(borrowing(), ONLY_BETA, new VmInput.ServerLost(ALPHA, I2, List.of()));
        assertThat(VmLife.vm(failing).legs()).containsExactly(BETA);
    }

    /** A guest that was sent stands still for ever. */
    @Test
    void oneThatWasSentInVainStartsAnew() {
        assertThat(hears(borrowing(), SENT)).isInstanceOf(Stopping.class);
        assertThat(hears(following(), ONLY_ALPHA, SENT)).isInstanceOf(Stopping.class);
        var there = view(BETA, I1, 4096);
        var away =
                new ServerView(
                        BETA,
                        I1,
                        true,
                        false,
                        false,
                        false,
                        false,
                        4096,
                        8192,
                        Optional.empty(),
                        there.qemu());
        // It has all of the guest, and may be back in a moment.
        assertIgnored(following(), context(view(ALPHA, I2, 8192), away), SENT);
    }

    private static final Context ONLY_ALPHA = context(view(ALPHA, I2, 8192));

    @Test
    void theLevelMayChangeMeanwhile() {
        for (var level : List.of(Level.COMPONENT, Level.SYSTEM)) {
            var changed = (Running) hears(borrowing(), new VmInput.Protect(level));
            assertThat(changed.vm().lender()).contains(SECONDARY);
            assertThat(hears(changed, TICK)).isInstanceOf(Copying.class);
        }
    }
}
