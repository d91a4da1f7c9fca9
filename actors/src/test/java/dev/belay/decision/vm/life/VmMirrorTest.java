package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.DISARMED;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.EMPTYING_ALPHA;
import static dev.belay.decision.Samples.EMPTYING_BETA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.I3;
import static dev.belay.decision.Samples.MEMORY;
import static dev.belay.decision.Samples.MIRROR_ADDRESS;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.ONLY_BETA;
import static dev.belay.decision.Samples.PROOF;
import static dev.belay.decision.Samples.RESTARTING_ALPHA;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.after;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.copied;
import static dev.belay.decision.Samples.maintained;
import static dev.belay.decision.Samples.right;
import static dev.belay.decision.Samples.view;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Past;
import dev.belay.decision.Qemu;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerLifeTest;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.fit.PairFit;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.words.Departure;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.decision.vm.words.Explanation.Protection;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.JournalGuard;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * A VM at level RESTART with a mirrored disk, in examples. It runs on alpha at epoch 7; beta gets
 * the copy.
 */
class VmMirrorTest {
    private static final Running ALONE = new Running(copied(), RIGHT);
    private static final Pairing PAIRING = new Pairing(copied(), RIGHT, BETA, List.of());
    private static final Copying RAISING =
            new Copying(copied().at(E8), RIGHT, SECONDARY, CopyStage.MIRROR, 0);
    private static final Running MIRRORED =
            new Running(copied().at(E8).mirroredBy(SECONDARY).newestOn(ALPHA), RIGHT);
    private static final VmInput TICK = new VmInput.Tick();
    private static final VmAction STOP_COPY = new VmAction.StopReplica(SECONDARY, true);
    private static final VmAction GO_ON = new VmAction.GoSolo(RIGHT, SECONDARY);
    private static final VmInput MISSED =
            new VmInput.PartnerLost(RIGHT, SECONDARY, "a write did not reach both disks");
    private static final VmInput COPY_GONE = new VmInput.ReplicaGone(SECONDARY, Cause.DIED, "oops");
    private static final VmInput DIED = new VmInput.ReplicaGone(RIGHT, Cause.DIED, "oops");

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

    private static void assertIgnored(VmState state, Context now, VmInput input) {
        assertThat(VmLife.decide(state, now, input))
                .as("%s on %s", input, state)
                .isInstanceOf(Ignored.class);
    }

    private static VmInput lost(RunRight right) {
        return new VmInput.ServerLost(right.server(), right.incarnation(), List.of());
    }

    private static List<Departure> departures(Present state, Context now, boolean restartVms) {
        return Departure.of(
                ServerLifeTest.LIVE,
                new ServerState.Maintenance(AT, restartVms),
                List.of(state),
                now.view());
    }

    /** It lives, and nobody here hears it. */
    private static ServerView silent(ServerView there) {
        return new ServerView(
                there.name(),
                there.incarnation(),
                true,
                false,
                false,
                false,
                false,
                there.freeMiB(),
                there.memoryMiB(),
                Optional.empty(),
                there.qemu());
    }

    @Nested
    class OnTheWay {
        @Test
        void aRunningVmAsksAnotherServerForRoomButNoMemory() {
            assertThat(accepted(ALONE, BOTH, TICK))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(new VmEvent.PairingTried(AT, BETA, List.of())),
                                    List.of(new VmAction.Reserve(BETA, E8, 0))));
            assertThat(VmPending.pending(PAIRING)).contains(new VmAction.Reserve(BETA, E8, 0));
        }

        /** It was asked for less than a raise to SYSTEM needs, say. */
        @Test
        void aServerThatKeepsNothingAfterAllEndsIt() {
            var refused = new VmInput.ReservationRefused(BETA, E8, "full");
            assertThat(hears(RAISING, refused)).isInstanceOf(VmState.GoingSolo.class);
            assertIgnored(RAISING, BOTH, new VmInput.ReservationRefused(ALPHA, E8, "full"));
            assertIgnored(RAISING, BOTH, new VmInput.ReservationRefused(BETA, E8.next(), "full"));
        }

        @Test
        void itBeginsAsSoonAsTheVmRuns() {
            var starting = new Starting(copied(), RIGHT);
            assertThat(hears(starting, new VmInput.ReplicaStarted(RIGHT, "pid 1", List.of())))
                    .isInstanceOf(Pairing.class);
        }

        @Test
        void aServerWithoutFreeMemoryTakesACopy() {
            var full = context(view(ALPHA, I2, 0), view(BETA, I1, 0));
            assertThat(hears(ALONE, full, TICK)).isInstanceOf(Pairing.class);
        }

        /** No memory is sent, so nothing has to understand it. */
        @Test
        void whichQemuTheServersHaveDoesNotMatter() {
            var unproven =
                    new Qemu("9.2.0", "pc", "tcg", "max", Optional.of("lockstep is not proven"));
            for (var qemu : List.of(Samples.OTHER_QEMU, unproven)) {
                for (var now :
                        List.of(
                                context(view(ALPHA, I2, 8192), view(BETA, I1, 4096, qemu)),
                                context(view(ALPHA, I2, 8192, qemu), view(BETA, I1, 4096)))) {
                    assertThat(hears(ALONE, now, TICK)).isInstanceOf(Pairing.class);
                    assertThat(
                                    PairFit.candidates(
                                            copied(),
                                            PairPurpose.LOCKSTEP,
                                            now.view(),
                                            RIGHT,
                                            List.of()))
                            .as("at level SYSTEM it does")
                            .isEmpty();
                }
            }
        }

        @Test
        void theCopyIsANewEpochThatTheJournalGuards() {
            var granted = new VmEvent.PairGranted(AT, RIGHT, SECONDARY);
            assertThat(accepted(PAIRING, BOTH, new VmInput.Reserved(BETA, I1, E8)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(granted),
                                    List.of(
                                            new VmAction.PrepareSecondary(
                                                    SECONDARY,
                                                    RIGHT,
                                                    PairPurpose.MIRROR,
                                                    MIRROR_SPEC,
                                                    Past.RAN))));
            assertThat(after(PAIRING, List.of(granted))).isEqualTo(RAISING);
            assertThat(VmPending.pending(RAISING))
                    .contains(
                            new VmAction.PrepareSecondary(
                                    SECONDARY, RIGHT, PairPurpose.MIRROR, MIRROR_SPEC, Past.RAN),
                            new VmAction.Reserve(BETA, E8, 0));
            assertThat(
                            accepted(
                                            RAISING,
                                            BOTH,
                                            new VmInput.SecondaryReady(SECONDARY, MIRROR_ADDRESS))
                                    .actions())
                    .containsExactly(new VmAction.RaisePair(RIGHT, SECONDARY, MIRROR_ADDRESS));
        }

        @Test
        void progressIsStoredInStepsAndNeverTakenForThatOfAPair() {
            assertIgnored(RAISING, BOTH, advanced(CopyStage.MIRROR, 9));
            assertThat(hears(RAISING, advanced(CopyStage.MIRROR, 10)))
                    .isEqualTo(new Copying(RAISING.vm(), RIGHT, SECONDARY, CopyStage.MIRROR, 10));
            assertIgnored(RAISING, BOTH, advanced(CopyStage.MEMORY, 90));
            var pair = new Copying(copied().at(Level.SYSTEM), RIGHT, SECONDARY, CopyStage.DISKS, 0);
            assertIgnored(pair, BOTH, advanced(CopyStage.MIRROR, 90));
        }

        private static VmInput advanced(CopyStage stage, int percent) {
            return new VmInput.RaiseAdvanced(RIGHT, SECONDARY, stage, percent);
        }

        @Test
        void bothHaveTheNewestBytesAtTheWordOfBothServers() {
            var raised = new VmInput.PairRaised(RIGHT, SECONDARY, List.of());
            assertThat(accepted(RAISING, BOTH, raised).actions())
                    .contains(new VmAction.AwaitLockstep(SECONDARY, RIGHT));
            var reached = new VmEvent.MirrorReached(AT, RIGHT, SECONDARY);
            assertThat(accepted(RAISING, BOTH, new VmInput.LockstepSeen(RIGHT, SECONDARY)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(reached),
                                    List.of(new VmAction.SettleAfter(VmRecovery.SETTLED, E8))));
            var running = (Running) after(RAISING, List.of(reached));
            assertThat(running.right()).isEqualTo(RIGHT);
            assertThat(running.vm().mirror()).contains(SECONDARY);
            assertThat(running.vm().legs()).containsExactly(ALPHA, BETA);
            assertThat(reached.guards())
                    .containsExactly(
                            new JournalGuard.Grants(ALPHA, I2), new JournalGuard.Grants(BETA, I1));
            assertIgnored(running, BOTH, raised);
            assertIgnored(running, BOTH, new VmInput.LockstepSeen(RIGHT, SECONDARY));
        }

        @Test
        void itIsNotStoredWhenOneOfTheTwoIsLost() {
            assertIgnored(RAISING, ONLY_BETA, new VmInput.LockstepSeen(RIGHT, SECONDARY));
        }

        @Test
        void oneThatIsOverdueIsGivenUp() {
            var overdue = accepted(RAISING, BOTH, new VmInput.RaiseOverdue(E8));
            assertThat(overdue.actions()).containsExactly(GO_ON, STOP_COPY);
            var solo = (GoingSolo) after(RAISING, overdue.events());
            assertThat(solo.vm().legs()).containsExactly(ALPHA);
            var alone = hears(solo, new VmInput.SoloDone(RIGHT, SECONDARY, List.of()));
            assertThat(Explanation.of(alone, BOTH.view()))
                    .contains("Only this server has")
                    .contains("beta: the second server did not confirm within 10 s");
        }

        @Test
        void aPrimaryThatIsLostEarlyIsWaitedFor() {
            var state = hears(RAISING, lost(RIGHT));
            assertThat(state).isInstanceOf(FailingOver.class);
            assertThat(VmLife.vm(state).legs()).containsExactly(ALPHA);
        }

        @Test
        void oneThatEndsEarlyIsTriedAgainAfterAPause() {
            var solo = hears(RAISING, COPY_GONE);
            var done = accepted(solo, BOTH, new VmInput.SoloDone(RIGHT, SECONDARY, List.of()));
            assertThat(done.actions())
                    .containsExactly(new VmAction.WakeAfter(Duration.ofSeconds(1), E8));
            var alone = after(solo, done.events());
            assertThat(hears(alone, new VmInput.BackOffOver(E8))).isInstanceOf(Pairing.class);
        }

        @Test
        void itCountsAsAFailureUntilItHasLastedAWhile() {
            var young = (Running) hears(RAISING, new VmInput.LockstepSeen(RIGHT, SECONDARY));
            assertThat(young.vm().pursuit().failures()).isEqualTo(1);
            assertThat(VmPending.pending(young))
                    .contains(new VmAction.SettleAfter(VmRecovery.SETTLED, E8));
            var settled = (Running) hears(young, new VmInput.Settled(E8));
            assertThat(settled.vm().pursuit().failures()).isZero();
            assertIgnored(settled, BOTH, new VmInput.Settled(E8));
        }

        /** The guest ran for long enough; its copy did not. */
        @Test
        void itDoesNotSettleWithItsGuest() {
            var young = new Running(MIRRORED.vm().failed(1).pursuing(1, List.of()), RIGHT);
            var after = (Running) hears(young, new VmInput.Settled(E7));
            assertThat(after.vm().failures()).isZero();
            assertThat(after.vm().pursuit().failures()).isEqualTo(1);
        }
    }

    @Nested
    class NotSought {
        @Test
        void forAVmThatIsPinnedOrHasNoSuchDisk() {
            for (var kind : List.of(DiskKind.LOCAL, DiskKind.SHARED)) {
                for (var also : List.of(true, false)) {
                    var vm = vm(with(kind, also && kind == DiskKind.LOCAL));
                    assertIgnored(new Running(vm, RIGHT), BOTH, TICK);
                }
            }
        }

        private static Vm vm(VmSpec spec) {
            return Vm.created(spec, Desired.RUNNING, Epoch.NONE).at(E7);
        }

        private static VmSpec with(DiskKind kind, boolean alsoMirrored) {
            var other = new DiskSpec("data", kind, Optional.of("/srv/data.raw"), "raw", 0);
            return VmSpec.of(MIRROR_SPEC.name(), MEMORY)
                    .withDisks(
                            alsoMirrored
                                    ? List.of(MIRROR_SPEC.disks().getFirst(), other)
                                    : List.of(other))
                    .withPriority(0);
        }

        @Test
        void forAVmThatIsNotWanted() {
            var stopped = copied().desiring(Desired.STOPPED, false);
            assertThat(stopped.wantsMirror()).isFalse();
        }

        @Test
        void twice() {
            assertIgnored(MIRRORED, BOTH, TICK);
            assertIgnored(MIRRORED, BOTH, new VmInput.BackOffOver(E8));
        }

        @Test
        void whileMovesAreDisarmed() {
            assertRefused(DISARMED, "disarmed until");
        }

        @Test
        void onAServerInMaintenance() {
            assertRefused(EMPTYING_BETA, "beta: it is in maintenance");
        }

        /** That is advice: a copy there is better than none. */
        @Test
        void onAServerInQuarantineWhereThereIsAnother() {
            var quarantined = often(view(BETA, I1, 4096));
            var alone = context(view(ALPHA, I2, 8192), quarantined);
            assertThat(hears(ALONE, alone, TICK))
                    .isInstanceOfSatisfying(
                            Pairing.class, it -> assertThat(it.candidate()).isEqualTo(BETA));
            assertThat(Explanation.protection(MIRRORED, alone.view()))
                    .isEqualTo(Protection.PROTECTED);
            var another = context(view(ALPHA, I2, 8192), quarantined, view(GAMMA, I1, 4096));
            assertThat(hears(ALONE, another, TICK))
                    .isInstanceOfSatisfying(
                            Pairing.class, it -> assertThat(it.candidate()).isEqualTo(GAMMA));
        }

        /** It was lost so often that it is quarantined. */
        private static ServerView often(ServerView there) {
            return new ServerView(
                    there.name(),
                    there.incarnation(),
                    true,
                    true,
                    false,
                    true,
                    false,
                    there.freeMiB(),
                    there.memoryMiB(),
                    Optional.empty(),
                    there.qemu());
        }

        private static void assertRefused(Context now, String why) {
            var state = hears(ALONE, now, TICK);
            assertThat(state).isInstanceOf(Running.class);
            assertThat(Explanation.of(state, now.view())).contains("Only this server has", why);
            assertThat(Explanation.protection(state, now.view())).isEqualTo(Protection.DEGRADED);
            assertIgnored(state, now, TICK);
            assertThat(hears(state, BOTH, TICK)).isInstanceOf(Pairing.class);
        }
    }

    @Nested
    class TheCopyIsLeft {
        private static void assertLeft(VmInput input, Context now) {
            var decision = accepted(MIRRORED, now, input);
            assertThat(decision.actions()).startsWith(GO_ON, STOP_COPY);
            var solo = (GoingSolo) after(MIRRORED, decision.events());
            assertThat(solo.winner()).isEqualTo(RIGHT);
            assertThat(solo.vm().legs()).containsExactly(ALPHA);
            assertThat(solo.vm().mirror()).isEmpty();
            assertThat(VmPending.pending(solo)).contains(GO_ON);
        }

        /** safety.md 2: outdated in the journal first, then the write is acknowledged. */
        @Test
        void whenItMissesAWrite() {
            assertLeft(MISSED, BOTH);
            var solo = hears(MIRRORED, MISSED);
            assertThat(VmPending.pending(solo)).contains(STOP_COPY);
            var alone = hears(solo, new VmInput.SoloDone(RIGHT, SECONDARY, List.of()));
            assertThat(alone).isInstanceOf(Running.class);
            var clear = hears(alone, new VmInput.ReplicaGone(SECONDARY, Cause.STOPPED, ""));
            assertThat(hears(clear, new VmInput.BackOffOver(E8))).isInstanceOf(Pairing.class);
        }

        /** safety.md 7. */
        @Test
        void butNotAtItsOwnWordThatThePrimaryIsGone() {
            assertIgnored(
                    MIRRORED, BOTH, new VmInput.PartnerLost(SECONDARY, RIGHT, "no connection"));
        }

        @Test
        void whenItsServersDiskDoesNotAnswer() {
            assertLeft(new VmInput.ReplicaHung(SECONDARY, "its disk"), BOTH);
        }

        @Test
        void whenItEndsOrItsServerIsLost() {
            assertLeft(COPY_GONE, BOTH);
            assertLeft(new VmInput.DiskFailed(SECONDARY, "root", "EIO"), BOTH);
            assertLeft(lost(SECONDARY), BOTH);
            assertLeft(new VmInput.FenceProved(BETA, I1, PROOF), BOTH);
        }

        @Test
        void whenItsServerIsToBeEmpty() {
            assertLeft(TICK, EMPTYING_BETA);
            assertThat(departuresOfBeta(MIRRORED))
                    .containsExactly(
                            new Departure(RIGHT.vm(), true, "dropping its mirror on this server"));
        }

        private static List<Departure> departuresOfBeta(Present state) {
            var beta = new ServerState.Server(BETA, I1, "boot-b", 4096, Optional.of(Samples.TERMS));
            return Departure.of(
                    new ServerState.Fenced(beta, PROOF, Losses.NONE),
                    new ServerState.Maintenance(AT, false),
                    List.of(state),
                    EMPTYING_BETA.view());
        }

        @Test
        void forTheMemoryTooAtLevelSystem() {
            var decision = accepted(MIRRORED, BOTH, new VmInput.Protect(Level.SYSTEM));
            assertThat(decision.actions()).containsExactly(GO_ON, STOP_COPY);
            var solo = after(MIRRORED, decision.events());
            var alone = hears(solo, new VmInput.SoloDone(RIGHT, SECONDARY, List.of()));
            var clear = hears(alone, new VmInput.ReplicaGone(SECONDARY, Cause.STOPPED, ""));
            assertThat(accepted(clear, BOTH, TICK).actions())
                    .containsExactly(new VmAction.Reserve(BETA, E8.next(), 2 * MEMORY));
        }

        /**
         * Its server may be lost in a moment, and then the copy is all there is: it has every write
         * that was acknowledged.
         */
        @Test
        void unlessThePrimaryDoesNotAnswer() {
            var away = context(silent(view(ALPHA, I2, 8192)), view(BETA, I1, 4096));
            for (var input : List.of(COPY_GONE, lost(SECONDARY))) {
                assertIgnored(MIRRORED, away, input);
            }
            assertThat(VmPending.pending(MIRRORED))
                    .as("and is asked again")
                    .contains(
                            new VmAction.Confirm(SECONDARY, Level.RESTART),
                            new VmAction.AskStanding(BETA, I1));
            var failing = hears(MIRRORED, lost(RIGHT));
            assertThat(VmLife.vm(failing).legs()).containsExactly(ALPHA, BETA);
        }

        @Test
        void whenThePrimaryAnswersAgainIfTheLevelWasRaisedMeanwhile() {
            var away = context(silent(view(ALPHA, I2, 8192)), view(BETA, I1, 4096));
            var raised = hears(MIRRORED, away, new VmInput.Protect(Level.SYSTEM));
            assertThat(raised).isInstanceOf(Running.class);
            assertThat(VmLife.vm(raised).legs()).containsExactly(ALPHA, BETA);
            assertIgnored(raised, away, TICK);
            assertIgnored(raised, BOTH, new VmInput.BackOffOver(E8));
            assertThat(hears(raised, TICK)).isInstanceOf(GoingSolo.class);
        }

        /** The journal would refuse it. */
        @Test
        void notAtTheWordOfOneWhoseServerIsLost() {
            assertIgnored(MIRRORED, ONLY_BETA, MISSED);
        }

        @Test
        void newsOfAnEarlierCopyAreNotTakenForThoseOfThisOne() {
            var old = right(E8, GAMMA, I1);
            var vm = copied().at(E8.next()).mirroredBy(right(E8.next(), BETA, I1));
            var state = new Running(vm.newestOn(ALPHA), RIGHT);
            assertThat(accepted(state, BOTH, new VmInput.PartnerLost(RIGHT, old, "gone")))
                    .isEqualTo(
                            Samples.accepted(List.of(), List.of(new VmAction.GoSolo(RIGHT, old))));
            assertIgnored(state, BOTH, new VmInput.ReplicaGone(old, Cause.STOPPED, ""));
        }
    }

    @Nested
    class ThePrimaryIsGone {
        @Test
        void itStartsOnItsServerAgainFromEitherCopy() {
            var decision = accepted(MIRRORED, BOTH, DIED);
            assertThat(decision.actions()).contains(STOP_COPY);
            var starting = (Starting) after(MIRRORED, decision.events());
            assertThat(starting.right()).isEqualTo(right(E8.next(), ALPHA, I2));
            assertThat(starting.vm().legs()).containsExactly(ALPHA, BETA);
            assertThat(starting.vm().mirror()).isEmpty();
            var running =
                    hears(
                            starting,
                            new VmInput.ReplicaStarted(starting.right(), "pid 2", List.of()));
            assertThat(VmLife.vm(running).legs()).containsExactly(ALPHA);
        }

        /** Nobody lives by a mirror's word, as one of two in lockstep does. */
        @Test
        void theProofByLeaseIsEnoughAndNobodyWaitsForTheCopysEnd() {
            var decision = accepted(MIRRORED, ONLY_BETA, lost(RIGHT));
            assertThat(decision.actions())
                    .contains(STOP_COPY)
                    .noneMatch(VmAction.GoSolo.class::isInstance);
            var failing = (FailingOver) after(MIRRORED, decision.events());
            assertThat(VmPending.pending(failing)).contains(STOP_COPY);
            assertThat(failing.vm().legs()).containsExactly(ALPHA, BETA);
            var placing = hears(failing, ONLY_BETA, new VmInput.FenceProved(ALPHA, I2, PROOF));
            assertThat(placing)
                    .isInstanceOfSatisfying(
                            Placing.class, to -> assertThat(to.candidate()).isEqualTo(BETA));
            var starting = hears(placing, ONLY_BETA, new VmInput.Reserved(BETA, I1, E8.next()));
            assertThat(VmLife.vm(starting).legs()).containsExactly(ALPHA, BETA);
        }

        /** Held up on its way, of a primary that still runs somewhere. */
        @Test
        void whoIsFencedIsNeverToldToGoOnAlone() {
            var failing = hears(MIRRORED, ONLY_BETA, lost(RIGHT));
            assertIgnored(failing, ONLY_BETA, MISSED);
            assertIgnored(failing, ONLY_BETA, new VmInput.PartnerLost(SECONDARY, RIGHT, "gone"));
        }

        /** Or a lease would be no proof for it, as for one that may live by another's word. */
        @Test
        void whatStartsAtTheCopyHasEndedIt() {
            var at = right(E8.next(), BETA, I1);
            var starting =
                    new Starting(MIRRORED.vm().unmirrored().giveUp(SECONDARY).at(at.epoch()), at);
            var started = hears(starting, new VmInput.ReplicaStarted(at, "pid 2", List.of()));
            assertThat(VmLife.vm(started).ending()).isEmpty();
            var other = new Starting(starting.vm(), right(E8.next(), ALPHA, I2));
            assertThat(
                            VmLife.vm(
                                            hears(
                                                    other,
                                                    new VmInput.ReplicaStarted(
                                                            other.right(), "pid 2", List.of())))
                                    .ending())
                    .containsExactly(SECONDARY);
        }

        @Test
        void aPanickedGuestIsStartedAnewWithEitherCopy() {
            var stopping = (Stopping) hears(MIRRORED, new VmInput.GuestPanicked(RIGHT));
            assertThat(stopping.vm().mirror()).contains(SECONDARY);
            var starting = hears(stopping, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, ""));
            assertThat(Rights.right(starting)).contains(right(E8.next(), ALPHA, I2));
            assertThat(VmLife.vm(starting).legs()).containsExactly(ALPHA, BETA);
        }

        /** What keeps failing here may do better there. */
        @Test
        void oneThatFailsAgainAndAgainIsTriedAtTheCopyThoughAThirdServerHasMoreRoom() {
            var three = context(view(ALPHA, I2, 8192), view(BETA, I1, 2048), view(GAMMA, I1, 8192));
            var vm = copied().failed(4).newestOn(ALPHA, BETA);
            var pausing = new VmState.BackingOff(vm, RIGHT, Duration.ofSeconds(4));
            assertThat(hears(pausing, three, new VmInput.BackOffOver(E7)))
                    .isInstanceOfSatisfying(
                            Placing.class, to -> assertThat(to.candidate()).isEqualTo(BETA));
        }
    }

    @Nested
    class Stops {
        @Test
        void theCopyGetsWhatTheGuestWritesUntilItHasEnded() {
            var decision = accepted(MIRRORED, BOTH, new VmInput.Stop(false));
            assertThat(decision.actions()).containsExactly(new VmAction.StopReplica(RIGHT, false));
            var stopping = (Stopping) after(MIRRORED, decision.events());
            assertThat(Rights.secondary(stopping)).contains(SECONDARY);
            assertThat(VmPending.pending(stopping)).doesNotContain(STOP_COPY);
            assertIgnored(stopping, BOTH, new VmInput.ReplicaSeen(SECONDARY));

            var ended = accepted(stopping, BOTH, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, ""));
            assertThat(ended.actions()).contains(STOP_COPY);
            var stopped = (Stopped) after(stopping, ended.events());
            assertThat(stopped.vm().legs()).containsExactly(ALPHA, BETA);
            assertThat(VmPending.pending(stopped)).contains(STOP_COPY);
            var clear = hears(stopped, new VmInput.ReplicaGone(SECONDARY, Cause.STOPPED, ""));
            assertThat(VmPending.pending(clear)).isEmpty();
            assertThat(hears(clear, ONLY_BETA, new VmInput.Start()))
                    .isInstanceOfSatisfying(
                            Placing.class, to -> assertThat(to.candidate()).isEqualTo(BETA));
        }

        @Test
        void aDeletedVmWaitsForTheCopysEnd() {
            var stopping = hears(MIRRORED, new VmInput.Delete(true));
            var stopped = hears(stopping, new VmInput.ReplicaGone(RIGHT, Cause.STOPPED, ""));
            assertThat(stopped).isInstanceOf(Stopped.class);
            assertThat(hears(stopped, new VmInput.ReplicaGone(SECONDARY, Cause.STOPPED, "")))
                    .isEqualTo(new VmState.Absent(E8, DiskChange.remains(MIRRORED.vm())));
        }

        @Test
        void oneThatIsBeingMadeIsGivenUp() {
            assertThat(accepted(RAISING, BOTH, new VmInput.Stop(true)).actions())
                    .containsExactly(STOP_COPY, new VmAction.StopReplica(RIGHT, true));
            var solo = hears(RAISING, new VmInput.Stop(false));
            assertThat(hears(solo, new VmInput.SoloDone(RIGHT, SECONDARY, List.of())))
                    .isInstanceOf(Stopping.class);
        }

        @Test
        void aServerThatIsLostMeanwhileLeavesBoth() {
            var stopping = hears(MIRRORED, new VmInput.Stop(false));
            var failing = (FailingOver) hears(stopping, ONLY_BETA, lost(RIGHT));
            assertThat(failing.vm().legs()).containsExactly(ALPHA, BETA);
            assertThat(VmPending.pending(failing)).contains(STOP_COPY);
            var ended = hears(failing, new VmInput.ReplicaGone(SECONDARY, Cause.STOPPED, ""));
            assertThat(VmLife.vm(ended).mirror()).isEmpty();
            assertThat(VmLife.vm(ended).legs()).containsExactly(ALPHA, BETA);
        }
    }

    @Nested
    class RaisedToSystem {
        private static final Context UNLIKE =
                context(view(ALPHA, I2, 8192), view(BETA, I1, 4096, Samples.OTHER_QEMU));

        /** It is better than nothing. */
        @Test
        void itKeepsItsMirrorUntilAServerCanTakeASecondCopyOfAllOfIt() {
            var kept = (Running) hears(MIRRORED, UNLIKE, new VmInput.Protect(Level.SYSTEM));
            assertThat(kept.vm().mirror()).contains(SECONDARY);
            assertThat(kept.vm().pursuit().refusals()).hasSize(1);
            assertThat(VmPending.pending(kept)).contains(new VmAction.Reserve(BETA, E8, 0));
            assertIgnored(kept, UNLIKE, TICK);
            assertThat(Explanation.of(kept, UNLIKE.view()))
                    .contains("must match")
                    .contains("mirrored to server beta");
            assertThat(hears(kept, BOTH, TICK)).isInstanceOf(VmState.GoingSolo.class);
        }

        @Test
        void andStaysWithItWhenTheLevelIsTakenBack() {
            var kept = hears(MIRRORED, UNLIKE, new VmInput.Protect(Level.SYSTEM));
            var back = (Running) hears(kept, UNLIKE, new VmInput.Protect(Level.RESTART));
            assertThat(back.vm().mirror()).contains(SECONDARY);
            assertThat(back.vm().pursuit().refusals()).isEmpty();
        }
    }

    @Nested
    class Maintenance {
        private static final Copying MIGRATING =
                new Copying(copied().at(E8), RIGHT, SECONDARY, CopyStage.MIGRATION, 40);

        /** Nobody knows what they run VMs with. */
        private static Context without(Context now) {
            return context(
                    now.view().servers().stream()
                            .map(there ->
                                    new ServerView(
                                            there.name(),
                                            there.incarnation(),
                                            there.live(),
                                            there.reachable(),
                                            false,
                                            there.quarantined(),
                                            there.frozen(),
                                            there.freeMiB(),
                                            there.memoryMiB(),
                                            there.maintenance(),
                                            Optional.empty()))
                            .toArray(ServerView[]::new));
        }

        @Test
        void itIsMigratedAndCopiedAgain() {
            var solo = hears(MIRRORED, EMPTYING_ALPHA, TICK);
            var alone = hears(solo, EMPTYING_ALPHA, alone(RIGHT, SECONDARY));
            var clear = hears(alone, EMPTYING_ALPHA, ended(SECONDARY));
            var asks = accepted(clear, EMPTYING_ALPHA, TICK);
            var next = E8.next();
            assertThat(asks.actions()).containsExactly(new VmAction.Reserve(BETA, next, MEMORY));

            // What it has reserved is not free any more.
            var reserved = context(maintained(ALPHA, I2, false), view(BETA, I1, 0));
            var asked = after(clear, asks.events());
            assertThat(VmPending.pending(asked)).contains(new VmAction.Reserve(BETA, next, MEMORY));
            assertThat(departures((Present) asked, reserved, false)).allMatch(Departure::moves);
            var granted = accepted(asked, reserved, new VmInput.Reserved(BETA, I1, next));
            var second = new RunRight(RIGHT.vm(), next, BETA, I1);
            var raising = (Copying) after(asked, granted.events());
            assertThat(raising.purpose()).isEqualTo(PairPurpose.MIGRATION);
            var prepared =
                    new VmAction.PrepareSecondary(
                            second,
                            RIGHT,
                            PairPurpose.MIGRATION,
                            raising.vm().spec(),
                            raising.vm().past());
            var kept = new VmAction.Reserve(BETA, next, MEMORY);
            assertThat(granted.actions()).containsExactly(prepared);
            assertThat(VmPending.pending(raising)).contains(kept, prepared);

            var seen = new VmInput.LockstepSeen(RIGHT, second);
            assertThat(accepted(raising, EMPTYING_ALPHA, seen).actions())
                    .containsExactly(
                            new VmAction.GoSolo(second, RIGHT),
                            new VmAction.StopReplica(RIGHT, true));
            var moving = (GoingSolo) hears(raising, EMPTYING_ALPHA, seen);
            assertThat(moving.vm().legs()).as("the newest bytes").containsExactly(BETA);
            var moved = (Present) hears(moving, EMPTYING_ALPHA, alone(second, RIGHT));
            assertThat(moved)
                    .isInstanceOfSatisfying(
                            Running.class, s -> assertThat(s.right()).isEqualTo(second));
            assertThat(moved.vm().spec().level()).isEqualTo(Level.RESTART);
            var left = (Present) hears(moved, EMPTYING_ALPHA, ended(RIGHT));
            assertThat(departures(left, EMPTYING_ALPHA, false))
                    .extracting(Departure::why)
                    .containsExactly("releasing its reserved memory");
        }

        private static VmInput alone(RunRight winner, RunRight loser) {
            return new VmInput.SoloDone(winner, loser, List.of());
        }

        private static VmInput ended(RunRight loser) {
            return new VmInput.ReplicaGone(loser, Cause.STOPPED, "");
        }

        @Test
        void itStaysWhenTheServerIsActivatedMeanwhile() {
            assertThat(hears(MIGRATING, BOTH, TICK))
                    .isInstanceOfSatisfying(
                            GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(RIGHT));
        }

        @Test
        void atLevelSystemItNeedsASecondCopyInstead() {
            var system = new VmInput.Protect(Level.SYSTEM);
            var solo = hears(MIGRATING, EMPTYING_ALPHA, system);
            assertThat(solo)
                    .isInstanceOfSatisfying(
                            GoingSolo.class, s -> assertThat(s.winner()).isEqualTo(RIGHT));
        }

        /** One pause, and the next try: no mirror in between. */
        @Test
        void aFailedTryIsFollowedByAnother() {
            var refused = List.of(new Refusal(BETA, "it broke", true));
            var alone = new Running(copied().at(E8).pursuing(1, refused), RIGHT);
            assertThat(departures(alone, EMPTYING_ALPHA, false)).allMatch(Departure::moves);
            assertThat(accepted(alone, EMPTYING_ALPHA, new VmInput.BackOffOver(E8)).actions())
                    .containsExactly(new VmAction.Reserve(BETA, E8.next(), MEMORY));
        }

        @Test
        void whatIsBeingMadeGivesWayToWhatIsWantedNow() {
            assertIgnored(MIGRATING, EMPTYING_ALPHA, TICK);
            assertIgnored(RAISING, BOTH, TICK);
            assertThat(hears(RAISING, EMPTYING_ALPHA, TICK)).isInstanceOf(GoingSolo.class);
        }

        /** A mirror in between says nothing of what failed. */
        @Test
        void itsFailuresAreNotForgottenForAMirror() {
            var often = copied().at(E8).pursuing(5, List.of());
            var raising = new Copying(often, RIGHT, SECONDARY, CopyStage.MIRROR, 100);
            var seen = new VmInput.LockstepSeen(RIGHT, SECONDARY);
            var mirrored = (Running) hears(raising, EMPTYING_ALPHA, seen);
            assertThat(mirrored.vm().pursuit().failures()).isEqualTo(5);
            assertThat(accepted(mirrored, EMPTYING_ALPHA, new VmInput.Settled(E8)))
                    .isEqualTo(
                            Samples.accepted(
                                    List.of(),
                                    List.of(new VmAction.SettleAfter(VmRecovery.SETTLED, E8))));
            assertThat(hears(mirrored, RESTARTING_ALPHA, TICK)).isInstanceOf(Stopping.class);
        }

        @Test
        void afterFiveFailuresItIsMigratedNoMore() {
            var failed = new Running(copied().pursuing(5, List.of()), RIGHT);
            assertThat(Emptying.passes(failed.vm(), RIGHT, EMPTYING_ALPHA.view())).isFalse();
            var again = copied().pursuing(4, List.of());
            assertThat(Emptying.passes(again, RIGHT, EMPTYING_ALPHA.view())).isTrue();
            assertThat(hears(failed, RESTARTING_ALPHA, TICK)).isNotInstanceOf(Pairing.class);
        }

        /** Not here again, although the copy there is still being ended. */
        @Test
        void whereNoneCanTakeItRunningItIsRestartedOnTheServerThatHasTheCopy() {
            var now =
                    context(
                            Samples.maintained(ALPHA, I2, true),
                            view(BETA, I1, 4096, Samples.OTHER_QEMU));
            // A server that came just now has not told yet whether it can take it running.
            assertIgnored(MIRRORED, without(RESTARTING_ALPHA), TICK);
            var stopping = (Stopping) hears(MIRRORED, now, TICK);
            assertThat(stopping.kill()).isFalse();
            assertThat(hears(stopping, now, new VmInput.ReplicaGone(RIGHT, Cause.POWERED_OFF, "")))
                    .isInstanceOfSatisfying(
                            Placing.class, to -> assertThat(to.candidate()).isEqualTo(BETA));
        }

        @Test
        void itIsToldWhatItWaitsFor() {
            for (var state : List.<Present>of(PAIRING, RAISING, MIRRORED, MIGRATING)) {
                assertThat(departures(state, EMPTYING_ALPHA, false))
                        .singleElement()
                        .matches(Departure::moves)
                        .matches(moves -> moves.why().contains("migrat"));
            }
            var restarting = without(RESTARTING_ALPHA);
            for (var state : List.of(PAIRING, RAISING)) {
                assertThat(departures(state, restarting, true))
                        .containsExactly(
                                new Departure(
                                        RIGHT.vm(),
                                        true,
                                        "will restart on server beta once its disks are synced"));
            }
            assertThat(departures(MIRRORED, restarting, true))
                    .containsExactly(
                            new Departure(RIGHT.vm(), true, "restarting on another server"));
            assertThat(departures(ALONE, restarting, true))
                    .containsExactly(
                            new Departure(
                                    RIGHT.vm(),
                                    true,
                                    "only this server has its disks. Looking for a second server."));
            for (var state : List.<Present>of(PAIRING, RAISING, MIRRORED)) {
                assertThat(departures(state, without(EMPTYING_ALPHA), false))
                        .singleElement()
                        .matches(stays -> !stays.moves())
                        .matches(stays -> stays.why().contains("maintenance alpha --restart-vms"));
            }
        }

        @Test
        void aCopyThatIsMadeWhereItMayNotStayIsGivenUp() {
            assertThat(hears(RAISING, EMPTYING_BETA, TICK)).isInstanceOf(GoingSolo.class);
        }

        @Test
        void itIsToldWhoHasNoCopyForIt() {
            var alone = (Running) hears(ALONE, EMPTYING_BETA, TICK);
            assertThat(Departure.unprotected(BETA, List.of(alone))).containsExactly(RIGHT.vm());
            assertThat(Departure.unprotected(BETA, List.of(MIRRORED))).isEmpty();
        }
    }

    @Nested
    class InWords {
        @Test
        void whereItStands() {
            assertThat(Explanation.of(PAIRING, BOTH.view()))
                    .contains("alpha without a mirror", "on server beta");
            assertThat(Explanation.of(RAISING, BOTH.view()))
                    .contains("on server alpha", "beta is syncing disks: 0%");
            assertThat(Explanation.protection(RAISING, BOTH.view())).isEqualTo(Protection.SYNCING);
            assertThat(Explanation.of(MIRRORED, BOTH.view()))
                    .isEqualTo(
                            "Running on server alpha, with disks mirrored to server beta. If its server fails, the VM restarts from the mirror.");
            assertThat(Explanation.protection(MIRRORED, BOTH.view()))
                    .isEqualTo(Protection.PROTECTED);
        }

        @Test
        void theServerWithTheMostRoomIsNotTheOneThatCounts() {
            var three = context(view(ALPHA, I2, 8192), view(BETA, I1, 2048), view(GAMMA, I3, 8192));
            assertThat(Explanation.protection(MIRRORED, three.view()))
                    .isEqualTo(Protection.PROTECTED);
            var full = context(view(ALPHA, I2, 8192), view(BETA, I1, 512), view(GAMMA, I3, 8192));
            assertThat(Explanation.protection(MIRRORED, full.view()))
                    .isEqualTo(Protection.DEGRADED);
            assertThat(Explanation.of(MIRRORED, full.view()))
                    .contains("could not restart from the mirror");
        }

        @Test
        void thatNothingMayStartThereWhileDisarmed() {
            assertThat(Explanation.of(MIRRORED, DISARMED.view()))
                    .contains("Not protected", "disarmed");
            assertThat(Explanation.protection(MIRRORED, DISARMED.view()))
                    .isEqualTo(Protection.DEGRADED);
        }

        @Test
        void whoIsThereAlone() {
            var single = context(view(ALPHA, I2, 8192));
            assertThat(Explanation.of(ALONE, single.view()))
                    .contains("Only this server has")
                    .contains("no other server to replicate to");
        }
    }

    @Nested
    class Pending {
        @Test
        void theCopyIsAskedAfterAndItsPlaceKept() {
            assertThat(VmPending.pending(MIRRORED))
                    .containsExactly(
                            new VmAction.Confirm(RIGHT, Level.RESTART),
                            new VmAction.AskStanding(ALPHA, I2),
                            new VmAction.Reserve(ALPHA, E7, MEMORY),
                            new VmAction.Confirm(SECONDARY, Level.RESTART),
                            new VmAction.AskStanding(BETA, I1),
                            new VmAction.Reserve(BETA, E8, 0));
        }

        @Test
        void whatTurnsUpOfItIsExpected() {
            assertIgnored(MIRRORED, BOTH, new VmInput.ReplicaSeen(SECONDARY));
            assertThat(
                            accepted(ALONE, BOTH, new VmInput.ReplicaSeen(right(E7, BETA, I1)))
                                    .actions())
                    .containsExactly(new VmAction.StopReplica(right(E7, BETA, I1), true));
        }
    }
}
