package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.replica.ReplicaCommand;
import dev.belay.decision.replica.ReplicaContext;
import dev.belay.decision.replica.ReplicaErrands;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.decision.replica.ReplicaState.ClearingUp;
import dev.belay.decision.replica.ReplicaState.Ended;
import dev.belay.decision.replica.ReplicaState.InStart;
import dev.belay.decision.replica.ReplicaState.InStop;
import dev.belay.decision.replica.ReplicaState.Nothing;
import dev.belay.decision.replica.ReplicaState.Runs;
import dev.belay.decision.server.IncarnationCommand;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.IncarnationState;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** What must hold of each turn of the cores on a server, whatever the state and the input. */
public final class ServerSideRules {
    private ServerSideRules() {}

    public static void check(
            ReplicaState before,
            ReplicaContext now,
            ReplicaInput input,
            Turn<ReplicaState, ReplicaCommand> turn) {
        var where = "%s on %s -> %s".formatted(input, before, turn);
        var after = turn.state();
        assertThat(before.floor().isAfter(after.floor())).as("floor fell: " + where).isFalse();
        var onDisk = before.floor();
        for (var command : turn.commands()) {
            switch (command) {
                case ReplicaCommand.KeepFloor(var floor) -> onDisk = floor;
                case ReplicaCommand.Launch(var right, _, _) -> {
                    assertThat(order(input)).as(where).isInstanceOf(VmAction.StartReplica.class);
                    assertThat(right.epoch().isAfter(before.floor()))
                            .as("begun twice: " + where)
                            .isTrue();
                    assertThat(onDisk)
                            .as("begun before it is on disk: " + where)
                            .isEqualTo(right.epoch());
                }
                case ReplicaCommand.Prepare(var right, _, _, _, _) -> {
                    assertThat(order(input))
                            .as(where)
                            .isInstanceOf(VmAction.PrepareSecondary.class);
                    assertThat(
                                    before.standing() instanceof Runs
                                            || (onDisk.equals(right.epoch())
                                                    && right.epoch().isAfter(before.floor())))
                            .as("begun twice, or before it is on disk: " + where)
                            .isTrue();
                }
                case ReplicaCommand.Await(var right, var primary) -> {
                    assertThat(mayRun(before)).as(where).contains(right);
                    assertThat(order(input))
                            .as(where)
                            .isEqualTo(new VmAction.AwaitLockstep(right, primary));
                }
                case ReplicaCommand.Raise(var right, var secondary, _) -> {
                    assertThat(mayRun(before)).as(where).contains(right);
                    // One that lends it disks may get its guest, however often that was tried.
                    boolean again =
                            before.standing() instanceof Runs runs
                                    && (runs.bond()
                                                    .equals(
                                                            new ReplicaState.Copying(
                                                                    secondary, false))
                                            || runs.bond()
                                                    .equals(
                                                            new ReplicaState.Borrows(
                                                                    secondary, 0, false)));
                    assertThat(again || secondary.epoch().isAfter(before.floor()))
                            .as("raised twice: " + where)
                            .isTrue();
                    assertThat(again || onDisk.equals(secondary.epoch()))
                            .as("raised before it is on disk: " + where)
                            .isTrue();
                }
                case ReplicaCommand.Borrow(var right, var holder) -> {
                    assertThat(mayRun(before)).as(where).contains(right);
                    assertThat(before.standing())
                            .as("of one that keeps no disks for it: " + where)
                            .isInstanceOfSatisfying(
                                    Runs.class,
                                    runs ->
                                            assertThat(ReplicaErrands.partner(runs.bond()))
                                                    .contains(holder));
                }
                case ReplicaCommand.PutIn(var right, _) ->
                        assertThat(mayRun(before)).as(where).contains(right);
                case ReplicaCommand.CheckJob(var job) ->
                        assertThat(order(input))
                                .as(where)
                                .isEqualTo(new VmAction.CheckDiskJob(job));
                case ReplicaCommand.CancelCopy _ ->
                        assertThat(order(input)).as(where).isInstanceOf(VmAction.StopReplica.class);
                case ReplicaCommand.Grow(var right, _) ->
                        assertThat(mayRun(before)).as(where).contains(right);
                case ReplicaCommand.PassCheckpoint(var right, var secondary, var asked) ->
                        assertThat(order(input))
                                .as(where)
                                .isEqualTo(new VmAction.PassCheckpoint(right, secondary, asked));
                case ReplicaCommand.NoteLockstep(var right, var partner) -> {
                    assertThat(mayRun(before)).as(where).contains(right);
                    assertThat(before.bond().filter(bond -> bond.partner().equals(partner)))
                            .as("noted of one that is no pair with it: " + where)
                            .isPresent();
                }
                case ReplicaCommand.GoSolo(var right, var loser) -> {
                    assertThat(mayRun(before)).as(where).contains(right);
                    assertThat(before.standing())
                            .as("left without an order: " + where)
                            .isInstanceOfSatisfying(
                                    Runs.class,
                                    runs ->
                                            assertThat(
                                                            runs.bond()
                                                                            instanceof
                                                                            ReplicaState.GoingSolo
                                                                    || ReplicaErrands.partner(
                                                                                    runs.bond())
                                                                            .filter(loser::equals)
                                                                            .isPresent())
                                                    .isTrue());
                }
                case ReplicaCommand.End(var right, _) ->
                        assertThat(
                                        right.epoch().isAfter(onDisk)
                                                && !(before.standing() instanceof Runs)
                                                && !(input instanceof ReplicaInput.Found))
                                .as("ended before it is on disk: " + where)
                                .isFalse();
                case ReplicaCommand.Tell(var news) ->
                        checkNews(before, now, input, after, news, onDisk);
            }
        }
        assertThat(onDisk).as("on disk is not what is known: " + where).isEqualTo(after.floor());
    }

    private static void checkNews(
            ReplicaState before,
            ReplicaContext now,
            ReplicaInput input,
            ReplicaState after,
            VmInput news,
            Epoch onDisk) {
        var where = "%s on %s -> %s tells %s".formatted(input, before, after, news);
        if (news instanceof VmInput.LockstepSeen(var primary, var secondary)) {
            assertThat(input)
                    .as("said before it was seen: " + where)
                    .isEqualTo(new ReplicaInput.InLockstep(secondary, primary));
        }
        var over =
                switch (news) {
                    case VmInput.ReplicaGone gone -> Optional.of(gone.right());
                    case VmInput.ReplicaStartFailed failed -> Optional.of(failed.right());
                    default -> Optional.<RunRight>empty();
                };
        if (over.isEmpty()) {
            return;
        }
        var right = over.get();
        assertThat(right.epoch().isAfter(onDisk)).as("could start again: " + where).isFalse();
        assertThat(mayRun(after)).as("called over, but: " + where).isNotEqualTo(Optional.of(right));
        if (news instanceof VmInput.ReplicaStartFailed) {
            boolean known =
                    before.standing() instanceof Ended
                            || input instanceof ReplicaInput.StopDone
                            || (before.standing() instanceof Nothing
                                    && isStart(order(input))
                                    && !now.leaseLive());
            assertThat(known).as("told before it was cleared up: " + where).isTrue();
        }
    }

    private static @Nullable VmAction order(ReplicaInput input) {
        return input instanceof ReplicaInput.Ordered(var order) ? order : null;
    }

    private static boolean isStart(@Nullable VmAction order) {
        return order instanceof VmAction.StartReplica || order instanceof VmAction.PrepareSecondary;
    }

    private static Optional<RunRight> mayRun(ReplicaState state) {
        return switch (state.standing()) {
            case Nothing _, Ended _ -> Optional.empty();
            case InStart s -> Optional.of(s.right());
            case Runs s -> Optional.of(s.right());
            case InStop s -> Optional.of(s.right());
            case ClearingUp s -> Optional.of(s.right());
        };
    }

    public static void check(
            IncarnationState before,
            IncarnationInput input,
            Turn<IncarnationState, IncarnationCommand> turn) {
        var where = "%s on %s -> %s".formatted(input, before, turn);
        Optional<IncarnationCommand.Keep> kept = Optional.empty();
        for (var command : turn.commands()) {
            switch (command) {
                case IncarnationCommand.Keep keep -> kept = Optional.of(keep);
                case IncarnationCommand.HoldLease(var incarnation) -> {
                    assertThat(
                                    !incarnation.equals(Incarnation.NONE)
                                            && isClean(before, incarnation))
                            .as("a clean incarnation is revived: " + where)
                            .isFalse();
                    boolean serves =
                            turn.state() instanceof IncarnationState.Serving s
                                    && s.held().equals(incarnation);
                    assertThat(serves || incarnation.equals(Incarnation.NONE)).as(where).isTrue();
                }
                case IncarnationCommand.Join(var holding, var clean) -> {
                    boolean onDisk =
                            kept.filter(k -> k.clean() && k.incarnation().equals(holding))
                                    .isPresent();
                    assertThat(!clean || onDisk || isClean(before, holding))
                            .as("said to be clean before it is on disk: " + where)
                            .isTrue();
                }
                case IncarnationCommand.Farewell(var gone) -> {
                    boolean onDisk =
                            kept.filter(k -> k.clean() && k.incarnation().equals(gone)).isPresent();
                    assertThat(onDisk || isClean(before, gone))
                            .as("said to have ended before it is on disk: " + where)
                            .isTrue();
                }
                case IncarnationCommand.ShutDownAll _,
                        IncarnationCommand.Adopt _,
                        IncarnationCommand.Clean _ -> {}
            }
        }
        if (turn.state() instanceof IncarnationState.Serving serving
                && !(before instanceof IncarnationState.Serving)) {
            assertThat(kept)
                    .as("served before it is on disk: " + where)
                    .contains(new IncarnationCommand.Keep(serving.held(), false));
        }
        if (isClean(turn.state(), turn.state().held()) && !isClean(before, turn.state().held())) {
            assertThat(input).as(where).isInstanceOf(IncarnationInput.CleanDone.class);
        }
    }

    /** Only one that this server may run under the incarnation that it holds begins anything. */
    public static void check(IncarnationState state, VmAction.Order order, boolean taken) {
        if (taken && !(order instanceof VmAction.StopReplica)) {
            var where = "%s on %s".formatted(order, state);
            assertThat(order.right().incarnation()).as(where).isEqualTo(state.held());
            assertThat(isClean(state, state.held())).as(where).isFalse();
            assertThat(state)
                    .as(where)
                    .isInstanceOfAny(IncarnationState.Asking.class, IncarnationState.Serving.class);
        }
    }

    private static boolean isClean(IncarnationState state, Incarnation incarnation) {
        return switch (state) {
            case IncarnationState.Adopting(var held, var clean, _) ->
                    clean && held.equals(incarnation);
            case IncarnationState.Asking(var held, var clean) -> clean && held.equals(incarnation);
            case IncarnationState.Left(var held) -> held.equals(incarnation);
            case IncarnationState.Serving _,
                    IncarnationState.Cleaning _,
                    IncarnationState.Leaving _,
                    IncarnationState.Ending _ ->
                    false;
        };
    }
}
