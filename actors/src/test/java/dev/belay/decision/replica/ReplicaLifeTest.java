package dev.belay.decision.replica;

import static dev.belay.decision.Samples.E6;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.PAIR_ADDRESS;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Past;
import dev.belay.decision.ServerSideRules;
import dev.belay.decision.Turn;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.replica.ReplicaCommand.End;
import dev.belay.decision.replica.ReplicaCommand.KeepFloor;
import dev.belay.decision.replica.ReplicaCommand.Launch;
import dev.belay.decision.replica.ReplicaCommand.Tell;
import dev.belay.decision.replica.ReplicaState.ClearingUp;
import dev.belay.decision.replica.ReplicaState.Copying;
import dev.belay.decision.replica.ReplicaState.Ended;
import dev.belay.decision.replica.ReplicaState.InStart;
import dev.belay.decision.replica.ReplicaState.InStop;
import dev.belay.decision.replica.ReplicaState.Leads;
import dev.belay.decision.replica.ReplicaState.Nothing;
import dev.belay.decision.replica.ReplicaState.Runs;
import dev.belay.decision.replica.ReplicaState.Standing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class ReplicaLifeTest {
    private static final RunRight OLDER =
            new RunRight(WEB, E6, RIGHT.server(), RIGHT.incarnation());
    private static final RunRight NEWER =
            new RunRight(WEB, E8, RIGHT.server(), RIGHT.incarnation());

    /** Of a pair in which this server has the second one. */
    private static final RunRight PRIMARY = new RunRight(WEB, E6, GAMMA, I1);

    private static final Epoch E9 = E8.next();
    private static final VmInput.ReplicaStartFailed FAILED =
            new VmInput.ReplicaStartFailed(RIGHT, "no image", false, true);
    private static final VmInput.ReplicaGone GONE =
            new VmInput.ReplicaGone(RIGHT, Cause.DIED, "signal 9");

    private static ReplicaState at(Epoch floor, Standing standing) {
        return new ReplicaState(WEB, floor, standing);
    }

    /** With a live lease, and the hypervisor has what runs. */
    private static ReplicaContext now(ReplicaState state) {
        return new ReplicaContext(true, state.standing() instanceof Runs, Optional.empty());
    }

    private static ReplicaInput start(RunRight right) {
        return new ReplicaInput.Ordered(new VmAction.StartReplica(right, SPEC, Past.RAN));
    }

    /** From one input to the next; the commands of the last. */
    private static Turn<ReplicaState, ReplicaCommand> walk(
            ReplicaState from, ReplicaInput... inputs) {
        var turn = Turn.<ReplicaState, ReplicaCommand>of(from);
        for (var input : inputs) {
            turn = ReplicaLife.decide(turn.state(), now(turn.state()), input);
        }
        return turn;
    }

    @Test
    void theFloorIsOnDiskBeforeAnythingStarts() {
        assertThat(walk(at(E6, new Nothing()), start(RIGHT)))
                .isEqualTo(
                        Turn.of(
                                at(E7, new InStart(RIGHT, Optional.empty())),
                                new KeepFloor(E7),
                                new Launch(RIGHT, SPEC, Past.RAN)));
    }

    @Test
    void anOrderOfAnEarlierProcessLifeStartsNothingThatWasBegunBefore() {
        // The process of the node is new, and adoption found nothing.
        var turn = walk(ReplicaState.of(WEB, E7), start(RIGHT));
        assertThat(turn.state().standing()).isEqualTo(new Nothing());
        assertThat(turn.commands())
                .singleElement()
                .isInstanceOfSatisfying(
                        Tell.class,
                        tell -> assertThat(tell.news()).isInstanceOf(VmInput.ReplicaGone.class));
    }

    @Test
    void aFailedStartIsToldOnlyWhenNothingOfItRuns() {
        var begun = walk(at(E6, new Nothing()), start(RIGHT)).state();
        var failed = walk(begun, new ReplicaInput.StartFailed(RIGHT, "no image", false, true));
        assertThat(failed.commands()).containsExactly(new End(RIGHT, true));
        var stuck = walk(failed.state(), new ReplicaInput.StopFailed(RIGHT, "hangs"));
        assertThat(stuck.commands()).isEmpty();
        var again = walk(stuck.state(), start(RIGHT));
        assertThat(again.commands()).containsExactly(new End(RIGHT, true));
        var done = walk(again.state(), new ReplicaInput.StopDone(RIGHT));
        assertThat(done.commands()).containsExactly(new Tell(FAILED));
        assertThat(walk(done.state(), start(RIGHT)).commands()).containsExactly(new Tell(FAILED));
    }

    @Test
    void withoutALeaseNothingStarts() {
        var turn =
                ReplicaLife.decide(
                        at(E6, new Nothing()),
                        new ReplicaContext(false, false, Optional.empty()),
                        start(RIGHT));
        assertThat(turn.commands()).hasSize(2).first().isEqualTo(new KeepFloor(E7));
        assertThat(walk(turn.state(), start(RIGHT)).commands())
                .singleElement()
                .isInstanceOfSatisfying(
                        Tell.class,
                        tell ->
                                assertThat(tell.news())
                                        .isInstanceOf(VmInput.ReplicaStartFailed.class));
    }

    @Test
    void aStopDuringTheStartIsDoneAfterIt() {
        var begun =
                walk(
                        at(E6, new Nothing()),
                        start(RIGHT),
                        new ReplicaInput.Ordered(new VmAction.StopReplica(RIGHT, true)));
        assertThat(begun.commands()).containsExactly(new ReplicaCommand.CancelCopy(RIGHT));
        var started = walk(begun.state(), new ReplicaInput.Started(RIGHT, 5, "pid 1"));
        assertThat(started.commands()).hasSize(2).last().isEqualTo(new End(RIGHT, true));
        assertThat(started.state().standing()).isEqualTo(new InStop(RIGHT, true, true));
    }

    @Test
    void aStopOfWhatNeverStartedIsRememberedBeforeItIsAnswered() {
        var stopping =
                walk(
                        at(E6, new Nothing()),
                        new ReplicaInput.Ordered(new VmAction.StopReplica(RIGHT, true)));
        assertThat(stopping.commands()).containsExactly(new KeepFloor(E7), new End(RIGHT, true));
        var done = walk(stopping.state(), new ReplicaInput.StopDone(RIGHT));
        assertThat(walk(done.state(), start(RIGHT)).commands())
                .isEqualTo(done.commands())
                .noneMatch(Launch.class::isInstance);
    }

    @Test
    void whatCouldNotBeStoppedIsNotCalledGone() {
        var stuck =
                walk(
                        at(E7, new Runs(RIGHT, "pid 1", Optional.empty())),
                        new ReplicaInput.Ordered(new VmAction.StopReplica(RIGHT, false)),
                        new ReplicaInput.StopFailed(RIGHT, "hangs"));
        assertThat(stuck.commands()).isEmpty();
        assertThat(
                        walk(
                                        stuck.state(),
                                        new ReplicaInput.Ordered(
                                                new VmAction.Confirm(RIGHT, SPEC.level())))
                                .commands())
                .containsExactly(new End(RIGHT, true));
    }

    @Test
    void ofTwoReplicasThatAreFoundTheOlderIsEnded() {
        var turn =
                walk(
                        ReplicaState.of(WEB, E8),
                        new ReplicaInput.Found(RIGHT, true, "pid 1"),
                        new ReplicaInput.Found(NEWER, true, "pid 2"));
        assertThat(turn.state().standing()).isEqualTo(new Runs(NEWER, "pid 2", Optional.empty()));
        assertThat(turn.commands()).contains(new End(RIGHT, true));
    }

    @Test
    void troubleIsToldAgainWhenAsked() {
        var panicked = new VmInput.GuestPanicked(RIGHT);
        var turn =
                walk(
                        at(E7, new Runs(RIGHT, "pid 1", Optional.empty())),
                        new ReplicaInput.InTrouble(RIGHT, panicked),
                        new ReplicaInput.Ordered(new VmAction.Confirm(RIGHT, SPEC.level())));
        assertThat(turn.commands()).containsExactly(new Tell(panicked));
    }

    // ---- two servers

    private static ReplicaState alone() {
        return at(E7, new Runs(RIGHT, "pid 1", Optional.empty()));
    }

    private static ReplicaInput raise(RunRight secondary) {
        return new ReplicaInput.Ordered(new VmAction.RaisePair(RIGHT, secondary, PAIR_ADDRESS));
    }

    @Test
    void aSecondaryIsBegunOnceLikeAnyOther() {
        var order =
                new ReplicaInput.Ordered(
                        new VmAction.PrepareSecondary(
                                NEWER, PRIMARY, PairPurpose.LOCKSTEP, SPEC, Past.RAN));
        var turn = walk(at(E7, new Nothing()), order);
        assertThat(turn.commands())
                .containsExactly(
                        new KeepFloor(E8),
                        new ReplicaCommand.Prepare(
                                NEWER, PRIMARY, PairPurpose.LOCKSTEP, SPEC, Past.RAN));
        var ready = walk(turn.state(), new ReplicaInput.Prepared(NEWER, PRIMARY, PAIR_ADDRESS));
        assertThat(ready.commands())
                .containsExactly(new Tell(new VmInput.SecondaryReady(NEWER, PAIR_ADDRESS)));
        assertThat(walk(ready.state(), order).commands()).isEqualTo(ready.commands());
        assertThat(walk(ReplicaState.of(WEB, E8), order).commands())
                .singleElement()
                .isInstanceOf(Tell.class);
    }

    /** A process that came up since knows no more than its hypervisor. */
    @Test
    void onlyTheHypervisorKnowsWhetherASecondaryIsInLockstep() {
        for (var at : List.of(Optional.of(PAIR_ADDRESS), Optional.<PairAddress>empty())) {
            var follows = at(E7, follows(at));
            var asked =
                    walk(
                            follows,
                            new ReplicaInput.Ordered(new VmAction.AwaitLockstep(RIGHT, PRIMARY)));
            assertThat(asked).isEqualTo(Turn.of(follows, new ReplicaCommand.Await(RIGHT, PRIMARY)));
            assertThat(walk(follows, new ReplicaInput.InLockstep(RIGHT, PRIMARY)).commands())
                    .containsExactly(new Tell(new VmInput.LockstepSeen(PRIMARY, RIGHT)));
        }
    }

    @Test
    void oneThatFollowsNobodyOrAnotherOneIsNotInLockstep() {
        var other = new RunRight(WEB, E9, PRIMARY.server(), PRIMARY.incarnation());
        for (var state : List.of(alone(), at(E7, follows(Optional.empty())))) {
            for (var input :
                    List.of(
                            new ReplicaInput.Ordered(new VmAction.AwaitLockstep(RIGHT, other)),
                            new ReplicaInput.InLockstep(RIGHT, other))) {
                assertThat(walk(state, input)).isEqualTo(Turn.of(state));
            }
        }
    }

    private static Runs follows(Optional<PairAddress> at) {
        return new Runs(RIGHT, "pid 1", Optional.empty(), new ReplicaState.Follows(PRIMARY, at));
    }

    @Test
    void aRaiseIsOnDiskBeforeItBegins() {
        assertThat(walk(alone(), raise(SECONDARY)))
                .isEqualTo(
                        Turn.of(
                                at(
                                        E8,
                                        new Runs(
                                                RIGHT,
                                                "pid 1",
                                                Optional.empty(),
                                                new Copying(SECONDARY, true))),
                                new KeepFloor(E8),
                                new ReplicaCommand.Raise(RIGHT, SECONDARY, PAIR_ADDRESS)));
    }

    @Test
    void aRaiseThatIsOverIsNotBegunAgain() {
        var over =
                walk(
                        alone(),
                        raise(SECONDARY),
                        new ReplicaInput.RaiseBroke(RIGHT, SECONDARY, "no route", true));
        assertThat(over.commands())
                .containsExactly(new Tell(new VmInput.RaiseFailed(RIGHT, SECONDARY, "no route")));
        assertThat(walk(over.state(), raise(SECONDARY)).commands())
                .singleElement()
                .isInstanceOfSatisfying(
                        Tell.class,
                        tell -> assertThat(tell.news()).isInstanceOf(VmInput.RaiseFailed.class));
    }

    /** Its guest may stand still: that it is over is not said before it goes on. */
    @Test
    void aRaiseThatCouldNotBeUndoneIsToldUntilItIsToGoOnAlone() {
        var broke = new ReplicaInput.RaiseBroke(RIGHT, SECONDARY, "QEMU hangs", false);
        var stuck = walk(alone(), raise(SECONDARY), broke);
        var news = new Tell(new VmInput.PartnerLost(RIGHT, SECONDARY, "QEMU hangs"));
        assertThat(stuck.commands()).containsExactly(news);
        var asked =
                walk(
                        stuck.state(),
                        new ReplicaInput.Ordered(new VmAction.Confirm(RIGHT, SPEC.level())));
        assertThat(asked.commands()).containsExactly(news);
        var left =
                walk(
                        asked.state(),
                        new ReplicaInput.Ordered(new VmAction.GoSolo(RIGHT, SECONDARY)));
        assertThat(left.commands()).containsExactly(new ReplicaCommand.GoSolo(RIGHT, SECONDARY));
        var over = walk(left.state(), new ReplicaInput.WentSolo(RIGHT, SECONDARY, List.of()));
        assertThat(over.commands())
                .containsExactly(new Tell(new VmInput.SoloDone(RIGHT, SECONDARY, List.of())));
        assertThat(
                        walk(
                                        over.state(),
                                        new ReplicaInput.Ordered(
                                                new VmAction.Confirm(RIGHT, SPEC.level())))
                                .commands())
                .isEmpty();
    }

    /** The order to raise was held up on its way, and the pair is given up. */
    @Test
    void aRaiseWithOneThatWasGivenUpIsNotBegun() {
        var turn =
                walk(
                        alone(),
                        new ReplicaInput.Ordered(new VmAction.GoSolo(RIGHT, SECONDARY)),
                        raise(SECONDARY));
        assertThat(turn.commands()).noneMatch(ReplicaCommand.Raise.class::isInstance);
        assertThat(turn.state().floor()).isEqualTo(E8);
    }

    @Test
    void aLateOrderToLeaveAnEarlierPartnerLeavesThePresentOne() {
        var later = new RunRight(WEB, E9, SECONDARY.server(), SECONDARY.incarnation());
        var turn =
                walk(
                        alone(),
                        raise(later),
                        new ReplicaInput.Raised(RIGHT, later, List.of()),
                        new ReplicaInput.Ordered(new VmAction.GoSolo(RIGHT, SECONDARY)));
        assertThat(turn.commands())
                .containsExactly(new Tell(new VmInput.SoloDone(RIGHT, SECONDARY, List.of())));
        assertThat(((Runs) turn.state().standing()).bond()).isEqualTo(new Leads(later));
    }

    @Test
    void whatNeverGoesOnAloneIsKilledInTheEnd() {
        var turn =
                walk(
                        alone(),
                        raise(SECONDARY),
                        new ReplicaInput.Raised(RIGHT, SECONDARY, List.of()));
        for (int tries = 0; tries < ReplicaErrands.TRIES; tries++) {
            turn =
                    walk(
                            turn.state(),
                            new ReplicaInput.Ordered(new VmAction.GoSolo(RIGHT, SECONDARY)));
            assertThat(turn.commands())
                    .containsExactly(new ReplicaCommand.GoSolo(RIGHT, SECONDARY));
            turn = walk(turn.state(), new ReplicaInput.GoSoloFailed(RIGHT, SECONDARY, "no answer"));
        }
        assertThat(
                        walk(
                                        turn.state(),
                                        new ReplicaInput.Ordered(
                                                new VmAction.GoSolo(RIGHT, SECONDARY)))
                                .commands())
                .containsExactly(new End(RIGHT, true));
    }

    @Test
    void theGuestsOwnTroubleIsNotForgottenForThatOfThePair() {
        var broken = new VmInput.DiskFailed(RIGHT, "root", "I/O error");
        var silent = new VmInput.PartnerLost(RIGHT, SECONDARY, "silent");
        var turn =
                walk(
                        alone(),
                        raise(SECONDARY),
                        new ReplicaInput.Raised(RIGHT, SECONDARY, List.of()),
                        new ReplicaInput.InTrouble(RIGHT, broken),
                        new ReplicaInput.InTrouble(RIGHT, silent));
        assertThat(turn.commands()).containsExactly(new Tell(silent));
        var left =
                walk(
                        turn.state(),
                        new ReplicaInput.Ordered(new VmAction.GoSolo(RIGHT, SECONDARY)),
                        new ReplicaInput.WentSolo(RIGHT, SECONDARY, List.of()),
                        new ReplicaInput.Ordered(new VmAction.Confirm(RIGHT, SPEC.level())));
        assertThat(left.commands()).containsExactly(new Tell(broken));
    }

    /** How far it is the hypervisor knows: it answers the same. */
    @Test
    void aPairThatIsFoundIsRaisedByTheSameOrder() {
        var turn =
                walk(
                        ReplicaState.of(WEB, E8),
                        new ReplicaInput.Found(RIGHT, true, "pid 1", new Copying(SECONDARY, false)),
                        raise(SECONDARY));
        assertThat(turn.commands())
                .containsExactly(new ReplicaCommand.Raise(RIGHT, SECONDARY, PAIR_ADDRESS));
    }

    // ---- every state with every input

    private static Standing bound(ReplicaState.Bond bond) {
        return new Runs(
                RIGHT,
                "pid 1",
                Optional.of(new VmInput.PartnerLost(RIGHT, SECONDARY, "silent")),
                bond);
    }

    static Stream<ReplicaState> states() {
        var stop = new VmAction.StopReplica(RIGHT, true);
        var standings =
                List.of(
                        new InStart(RIGHT, Optional.empty()),
                        new InStart(RIGHT, Optional.of(stop)),
                        new Runs(RIGHT, "pid 1", Optional.empty()),
                        new Runs(RIGHT, "pid 1", Optional.of(new VmInput.GuestPanicked(RIGHT))),
                        bound(new Copying(SECONDARY, true)),
                        bound(new Copying(SECONDARY, false)),
                        bound(new Leads(SECONDARY)),
                        bound(new ReplicaState.Follows(PRIMARY, Optional.empty())),
                        bound(new ReplicaState.Follows(PRIMARY, Optional.of(PAIR_ADDRESS))),
                        bound(new ReplicaState.GoingSolo(SECONDARY, 1, true)),
                        bound(new ReplicaState.GoingSolo(SECONDARY, 1, false)),
                        bound(new ReplicaState.GoingSolo(SECONDARY, ReplicaErrands.TRIES, false)),
                        new InStop(RIGHT, true, true),
                        new InStop(RIGHT, false, true),
                        new InStop(RIGHT, true, false),
                        new ClearingUp(RIGHT, FAILED, true),
                        new ClearingUp(RIGHT, FAILED, false),
                        new Ended(RIGHT, GONE),
                        new Ended(RIGHT, FAILED));
        var states = new ArrayList<ReplicaState>();
        for (var floor : List.of(Epoch.NONE, E6, E7, E8)) {
            states.add(at(floor, new Nothing()));
        }
        standings.forEach(standing -> states.add(at(E7, standing)));
        standings.forEach(standing -> states.add(at(E8, standing)));
        // Found by a process that knows no floor.
        states.add(at(Epoch.NONE, new Runs(RIGHT, "pid 1", Optional.empty())));
        return states.stream();
    }

    static List<ReplicaInput> inputs() {
        var inputs = new ArrayList<ReplicaInput>();
        for (var right : List.of(OLDER, RIGHT, NEWER)) {
            for (boolean flag : List.of(true, false)) {
                inputs.add(new ReplicaInput.Ordered(new VmAction.StopReplica(right, flag)));
                inputs.add(new ReplicaInput.Found(right, flag, "found"));
                inputs.add(new ReplicaInput.StartFailed(right, "why", flag, !flag));
            }
            for (var other : List.of(PRIMARY, SECONDARY)) {
                inputs.add(
                        new ReplicaInput.Ordered(
                                new VmAction.PrepareSecondary(
                                        right, other, PairPurpose.LOCKSTEP, SPEC, Past.RAN)));
                inputs.add(new ReplicaInput.Prepared(right, other, PAIR_ADDRESS));
                inputs.add(new ReplicaInput.Ordered(new VmAction.AwaitLockstep(right, other)));
                inputs.add(new ReplicaInput.InLockstep(right, other));
                inputs.add(
                        new ReplicaInput.Ordered(
                                new VmAction.RaisePair(right, other, PAIR_ADDRESS)));
                inputs.add(new ReplicaInput.RaiseStep(right, other, CopyStage.DISKS, 50));
                inputs.add(new ReplicaInput.Raised(right, other, List.of()));
                inputs.add(new ReplicaInput.RaiseBroke(right, other, "why", true));
                inputs.add(new ReplicaInput.RaiseBroke(right, other, "why", false));
                inputs.add(new ReplicaInput.Ordered(new VmAction.GoSolo(right, other)));
                inputs.add(new ReplicaInput.Ordered(new VmAction.BorrowDisks(right, other)));
                inputs.add(
                        new ReplicaInput.Ordered(new VmAction.PassCheckpoint(right, other, true)));
                inputs.add(new ReplicaInput.WentSolo(right, other, List.of()));
                inputs.add(new ReplicaInput.GoSoloFailed(right, other, "why"));
                inputs.add(
                        new ReplicaInput.InTrouble(
                                right, new VmInput.PartnerLost(right, other, "silent")));
                inputs.add(new ReplicaInput.Found(right, true, "found", new Copying(other, false)));
            }
            inputs.add(start(right));
            inputs.add(new ReplicaInput.Ordered(new VmAction.Confirm(right, SPEC.level())));
            inputs.add(new ReplicaInput.Ordered(new VmAction.AskTrouble(right)));
            inputs.add(new ReplicaInput.Started(right, 5, "pid 1"));
            inputs.add(new ReplicaInput.StartedAndEnded(right, "exit 1"));
            inputs.add(new ReplicaInput.StopDone(right));
            inputs.add(new ReplicaInput.StopFailed(right, "hangs"));
            for (var cause : Cause.values()) {
                inputs.add(new ReplicaInput.Ended(right, cause, "gone"));
            }
            inputs.add(new ReplicaInput.InTrouble(right, new VmInput.GuestPanicked(right)));
        }
        return inputs;
    }

    @ParameterizedTest
    @MethodSource("states")
    void everyInputInEveryStateKeepsTheRules(ReplicaState state) {
        for (boolean leaseLive : List.of(true, false)) {
            for (boolean runs : List.of(true, false)) {
                var now = new ReplicaContext(leaseLive, runs, Optional.of("it panics"));
                for (var input : inputs()) {
                    ServerSideRules.check(state, now, input, ReplicaLife.decide(state, now, input));
                }
            }
        }
    }
}
