package dev.belay.decision.replica;

import dev.belay.decision.Turn;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.ReplicaGone;
import dev.belay.decision.VmInput.Timing;
import dev.belay.decision.replica.ReplicaCommand.End;
import dev.belay.decision.replica.ReplicaCommand.KeepFloor;
import dev.belay.decision.replica.ReplicaCommand.Launch;
import dev.belay.decision.replica.ReplicaCommand.Prepare;
import dev.belay.decision.replica.ReplicaCommand.Tell;
import dev.belay.decision.replica.ReplicaState.ClearingUp;
import dev.belay.decision.replica.ReplicaState.Ended;
import dev.belay.decision.replica.ReplicaState.InStart;
import dev.belay.decision.replica.ReplicaState.InStop;
import dev.belay.decision.replica.ReplicaState.Nothing;
import dev.belay.decision.replica.ReplicaState.Runs;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Pure state machine for one VM's instances on one server.
 *
 * <pre>
 *               +------ StartFailed ----> ClearingUp --StopDone--> Ended (tells ReplicaStartFailed)
 *               |
 *  Nothing --Start--> InStart --Started--> Runs -Ended--> Ended (tells ReplicaGone)
 *     |                  |                  |               ^  |
 *     +------- Stop -----+------ Stop ------+--> InStop ----+  +-- Start of a newer right --> InStart
 * </pre>
 *
 * <p>Invariants: an epoch starts at most once on a server, even across node restarts, because the
 * epoch floor is persisted before the hypervisor is called (safety.md 19). An instance is reported
 * as not running only when all its processes have exited and the floor prevents it from starting
 * again (safety.md 6). See {@link ReplicaErrands} for how a running instance works with its partner
 * on another server.
 */
public final class ReplicaLife {
    private ReplicaLife() {}

    public static Turn<ReplicaState, ReplicaCommand> decide(
            ReplicaState state, ReplicaContext now, ReplicaInput input) {
        return switch (input) {
            case ReplicaInput.Ordered(var order) -> ordered(state, now, order);
            case ReplicaInput.Found found -> found(state, found);
            case ReplicaInput.Started started -> started(state, started);
            case ReplicaInput.StartedAndEnded(var right, var detail) ->
                    inStart(state, right)
                            ? ended(state, right, Cause.DIED, detail)
                            : Turn.of(state);
            case ReplicaInput.StartFailed failed ->
                    inStart(state, failed.right())
                            ? clearUp(state, failed)
                            : ifRuns(
                                    state,
                                    failed.right(),
                                    runs -> ReplicaBorrowing.expectsNobody(state, runs, failed));
            case ReplicaInput.StopDone(var right, var killed) -> stopDone(state, right, killed);
            case ReplicaInput.StopFailed(var right, _) -> stopFailed(state, right);
            case ReplicaInput.Ended(var right, var cause, var detail) ->
                    state.standing() instanceof Runs runs && runs.right().equals(right)
                            ? ended(state, right, cause, detail)
                            : Turn.of(state);
            case ReplicaInput.InTrouble(var right, var news) ->
                    ifRuns(state, right, runs -> ReplicaErrands.trouble(state, runs, news));
            case ReplicaInput.Prepared prepared -> prepared(state, prepared);
            case ReplicaInput.InLockstep seen ->
                    ifRuns(
                            state,
                            seen.right(),
                            runs -> ReplicaErrands.inLockstep(state, runs, seen));
            case ReplicaInput.RaiseStep step ->
                    ifRuns(state, step.right(), runs -> ReplicaErrands.step(state, runs, step));
            case ReplicaInput.Raised raised ->
                    ifRuns(
                            state,
                            raised.right(),
                            runs -> ReplicaErrands.raised(state, runs, raised));
            case ReplicaInput.RaiseBroke broke ->
                    ifRuns(state, broke.right(), runs -> ReplicaErrands.broke(state, runs, broke));
            case ReplicaInput.Borrowed(var right, var holder) ->
                    ifRuns(state, right, runs -> ReplicaBorrowing.done(state, runs, holder));
            case ReplicaInput.BorrowFailed(var right, var holder, _) ->
                    ifRuns(state, right, runs -> ReplicaBorrowing.failed(state, runs, holder));
            case ReplicaInput.WentSolo parted ->
                    ifRuns(
                            state,
                            parted.right(),
                            runs -> ReplicaErrands.parted(state, runs, parted));
            case ReplicaInput.GoSoloFailed failed ->
                    ifRuns(
                            state,
                            failed.right(),
                            runs -> ReplicaErrands.partFailed(state, runs, failed));
        };
    }

    /** Orders are idempotent, because the entity resends each one until it gets a reply. */
    private static Turn<ReplicaState, ReplicaCommand> ordered(
            ReplicaState state, ReplicaContext now, VmAction.Order order) {
        var right = order.right();
        return switch (order) {
            case VmAction.StartReplica(_, var spec, var past) ->
                    start(state, now, right, new Launch(right, spec, past));
            case VmAction.PrepareSecondary(_, var primary, var purpose, var spec, var past) ->
                    start(state, now, right, new Prepare(right, primary, purpose, spec, past));
            case VmAction.StopReplica stop -> stop(state, stop);
            case VmAction.Confirm _ -> confirm(state, now, right, Optional.empty());
            case VmAction.ConfirmLockstep(_, var partner) ->
                    confirm(state, now, right, Optional.of(partner));
            case VmAction.CheckDiskJob(var job) -> Turn.of(state, new ReplicaCommand.CheckJob(job));
            case VmAction.AskTrouble _ ->
                    ifRuns(
                            state,
                            right,
                            _ ->
                                    Turn.of(
                                            state,
                                            new Tell(
                                                    new VmInput.TroubleSeen(
                                                            right, now.trouble()))));
            case VmAction.AwaitLockstep await ->
                    ifRuns(state, right, runs -> ReplicaErrands.await(state, runs, await));
            case VmAction.RaisePair raise ->
                    ifRuns(state, right, runs -> ReplicaErrands.raise(state, runs, raise));
            case VmAction.GoSolo solo ->
                    ifRuns(state, right, runs -> ReplicaErrands.goSolo(state, runs, solo));
            case VmAction.BorrowDisks(_, var holder) ->
                    ifRuns(state, right, runs -> ReplicaBorrowing.borrow(state, runs, holder));
            case VmAction.GrowDisks(_, var disks) ->
                    ifRuns(
                            state,
                            right,
                            runs ->
                                    runs.bond() instanceof ReplicaState.Alone
                                            ? Turn.of(state, new ReplicaCommand.Grow(right, disks))
                                            : Turn.of(state));
            case VmAction.SetMedia(_, var drives) ->
                    ifRuns(
                            state,
                            right,
                            _ -> Turn.of(state, new ReplicaCommand.PutIn(right, drives)));
            // The hypervisor checks for lockstep, and HandOver is sent either way.
            case VmAction.PassCheckpoint(_, var secondary, var asked) ->
                    Turn.of(state, new ReplicaCommand.PassCheckpoint(right, secondary, asked));
        };
    }

    /** Does nothing unless the instance is running. The entity learns of an exit by polling. */
    private static Turn<ReplicaState, ReplicaCommand> ifRuns(
            ReplicaState state,
            RunRight right,
            Function<Runs, Turn<ReplicaState, ReplicaCommand>> errand) {
        return state.standing() instanceof Runs runs && runs.right().equals(right)
                ? errand.apply(runs)
                : Turn.of(state);
    }

    // ---- start

    /**
     * @param first the command that starts the instance
     */
    private static Turn<ReplicaState, ReplicaCommand> start(
            ReplicaState state, ReplicaContext now, RunRight right, ReplicaCommand first) {
        return switch (state.standing()) {
            case Runs s when s.right().equals(right) && first instanceof Prepare order ->
                    ReplicaErrands.prepare(state, s, order);
            case Runs s when s.right().equals(right) ->
                    Turn.of(
                            state,
                            new Tell(new VmInput.ReplicaStarted(right, s.detail(), List.of())));
            case ClearingUp s when s.right().equals(right) -> clearUpAgain(state, s);
            case Ended s when s.right().equals(right) -> Turn.of(state, new Tell(s.news()));
            // Only after the exit was observed: a QEMU process being killed is still running.
            case Nothing _, Ended _ when !right.epoch().isAfter(state.floor()) ->
                    Turn.of(
                            state,
                            new Tell(
                                    new ReplicaGone(
                                            right,
                                            Cause.STOPPED,
                                            "this epoch was already started and stopped on this server")));
            case InStop s when !s.inHand() && !right.epoch().isAfter(s.right().epoch()) ->
                    stopAgain(state, s);
            case Nothing _, Runs _, Ended _, InStop _, ClearingUp _
                    when !right.epoch().isAfter(state.floor()) ->
                    Turn.of(state);
            // One operation at a time. The entity resends its order until it gets a reply.
            case InStart _ -> Turn.of(state);
            case InStop s when s.inHand() -> Turn.of(state);
            case ClearingUp s when s.inHand() -> Turn.of(state);
            case Nothing _, Runs _, Ended _, InStop _, ClearingUp _ ->
                    begin(state, now, right, first);
        };
    }

    private static Turn<ReplicaState, ReplicaCommand> begin(
            ReplicaState state, ReplicaContext now, RunRight right, ReplicaCommand first) {
        if (!now.leaseLive()) {
            var next = state.refusing(right.epoch());
            var failed =
                    new VmInput.ReplicaStartFailed(
                            right, "the server has no valid lease for its incarnation", true, true);
            return next.standing() instanceof Nothing || next.standing() instanceof Ended
                    ? Turn.of(
                            next.standing(new Ended(right, failed)),
                            new KeepFloor(next.floor()),
                            new Tell(failed))
                    : Turn.of(
                            next.standing(new ClearingUp(right, failed, true)),
                            new KeepFloor(next.floor()),
                            new End(right, true));
        }
        var next = state.refusing(right.epoch());
        return Turn.of(
                next.standing(new InStart(right, Optional.empty())),
                new KeepFloor(next.floor()),
                first);
    }

    private static boolean inStart(ReplicaState state, RunRight right) {
        return state.standing() instanceof InStart s && s.right().equals(right);
    }

    private static Turn<ReplicaState, ReplicaCommand> started(
            ReplicaState state, ReplicaInput.Started started) {
        var right = started.right();
        if (!inStart(state, right)) {
            return Turn.of(state);
        }
        var timing = new Timing("started storage daemon, watchdog and QEMU", started.tookMs());
        return then(
                state,
                Turn.of(
                        state.standing(new Runs(right, started.detail(), Optional.empty())),
                        new Tell(
                                new VmInput.ReplicaStarted(
                                        right, started.detail(), List.of(timing)))));
    }

    private static Turn<ReplicaState, ReplicaCommand> prepared(
            ReplicaState state, ReplicaInput.Prepared prepared) {
        var right = prepared.right();
        if (!inStart(state, right)) {
            return ifRuns(state, right, runs -> ReplicaErrands.prepared(state, runs, prepared));
        }
        return then(
                state,
                Turn.of(
                        state.standing(
                                new Runs(
                                        right,
                                        "waiting for " + prepared.primary(),
                                        Optional.empty(),
                                        new ReplicaState.Follows(
                                                prepared.primary(), Optional.of(prepared.at())))),
                        new Tell(new VmInput.SecondaryReady(right, prepared.at()))));
    }

    /** Applies a stop order that arrived during startup. */
    private static Turn<ReplicaState, ReplicaCommand> then(
            ReplicaState before, Turn<ReplicaState, ReplicaCommand> turn) {
        if (!(before.standing() instanceof InStart(_, var stop)) || stop.isEmpty()) {
            return turn;
        }
        var more = stop(turn.state(), stop.get());
        var commands = new ArrayList<>(turn.commands());
        commands.addAll(more.commands());
        return new Turn<>(more.state(), commands);
    }

    /** Reporting a failed start promises that nothing is running, so kill any leftovers first. */
    private static Turn<ReplicaState, ReplicaCommand> clearUp(
            ReplicaState state, ReplicaInput.StartFailed failed) {
        var right = failed.right();
        var news =
                new VmInput.ReplicaStartFailed(
                        right, failed.why(), failed.elsewhere(), failed.neverRan());
        return Turn.of(state.standing(new ClearingUp(right, news, true)), new End(right, true));
    }

    private static Turn<ReplicaState, ReplicaCommand> clearUpAgain(
            ReplicaState state, ClearingUp s) {
        return s.inHand()
                ? Turn.of(state)
                : Turn.of(
                        state.standing(new ClearingUp(s.right(), s.news(), true)),
                        new End(s.right(), true));
    }

    // ---- stop

    private static Turn<ReplicaState, ReplicaCommand> stop(
            ReplicaState state, VmAction.StopReplica order) {
        var right = order.right();
        return switch (state.standing()) {
            case InStart s when !s.right().epoch().isAfter(right.epoch()) ->
                    refusing(
                            state,
                            right,
                            state.standing(new InStart(s.right(), Optional.of(order))),
                            new ReplicaCommand.CancelCopy(s.right()));
            // A newer epoch is starting, which stops all older ones first.
            case InStart _ -> Turn.of(state);
            case ClearingUp s when !right.epoch().isAfter(s.right().epoch()) ->
                    clearUpAgain(state, s);
            case ClearingUp s when s.inHand() -> refusing(state, right, state);
            case InStop s when s.inHand() && (s.kill() || !order.kill()) ->
                    refusing(state, right, state);
            case Runs s when s.right().epoch().isAfter(right.epoch()) ->
                    Turn.of(state, new End(right, order.kill()));
            case InStop s when s.right().epoch().isAfter(right.epoch()) ->
                    Turn.of(state, new End(right, order.kill()));
            case Nothing _, Runs _, Ended _, InStop _, ClearingUp _ ->
                    refusing(
                            state,
                            right,
                            state.standing(new InStop(right, order.kill(), true)),
                            new End(right, order.kill()));
        };
    }

    private static Turn<ReplicaState, ReplicaCommand> stopAgain(ReplicaState state, InStop s) {
        return Turn.of(state.standing(new InStop(s.right(), true, true)), new End(s.right(), true));
    }

    /**
     * Rejects this epoch and older ones from now on. A raised floor is persisted before any other
     * command runs.
     */
    private static Turn<ReplicaState, ReplicaCommand> refusing(
            ReplicaState before, RunRight right, ReplicaState after, ReplicaCommand... commands) {
        var next = after.refusing(right.epoch());
        if (next.floor().equals(before.floor())) {
            return new Turn<>(next, List.of(commands));
        }
        var all = new ArrayList<ReplicaCommand>();
        all.add(new KeepFloor(next.floor()));
        all.addAll(List.of(commands));
        return new Turn<>(next, all);
    }

    private static Turn<ReplicaState, ReplicaCommand> stopDone(
            ReplicaState state, RunRight right, Optional<String> killed) {
        return switch (state.standing()) {
            case InStop s when !s.right().epoch().isAfter(right.epoch()) -> {
                var news =
                        new ReplicaGone(
                                s.right(), Cause.STOPPED, killed.orElse("stopped on request"));
                var commands = new ArrayList<ReplicaCommand>();
                killed.ifPresent(
                        _ -> commands.add(new Tell(new VmInput.TroubleSeen(s.right(), killed))));
                commands.add(new Tell(news));
                yield new Turn<>(state.standing(new Ended(s.right(), news)), commands);
            }
            case ClearingUp s when !s.right().epoch().isAfter(right.epoch()) ->
                    Turn.of(state.standing(new Ended(s.right(), s.news())), new Tell(s.news()));
            // The stop says nothing about an instance that was started after it.
            case InStart s when !s.right().epoch().isAfter(right.epoch()) -> Turn.of(state);
            case Runs s when !s.right().epoch().isAfter(right.epoch()) -> Turn.of(state);
            // The stop was for an epoch older than the current one.
            case Nothing _, InStart _, Runs _, InStop _, ClearingUp _, Ended _
                    when !right.epoch().isAfter(state.floor()) ->
                    Turn.of(
                            state,
                            new Tell(new ReplicaGone(right, Cause.STOPPED, "stopped on request")));
            case Nothing _, InStart _, Runs _, InStop _, ClearingUp _, Ended _ -> Turn.of(state);
        };
    }

    private static Turn<ReplicaState, ReplicaCommand> stopFailed(
            ReplicaState state, RunRight right) {
        return switch (state.standing()) {
            case InStop s when s.right().equals(right) ->
                    Turn.of(state.standing(new InStop(right, s.kill(), false)));
            case ClearingUp s when s.right().equals(right) ->
                    Turn.of(state.standing(new ClearingUp(right, s.news(), false)));
            case Nothing _, InStart _, Runs _, InStop _, ClearingUp _, Ended _ -> Turn.of(state);
        };
    }

    // ---- discovery and events

    /**
     * @param lockstep the lockstep partner according to the cluster log
     */
    private static Turn<ReplicaState, ReplicaCommand> confirm(
            ReplicaState state, ReplicaContext now, RunRight right, Optional<RunRight> lockstep) {
        return switch (state.standing()) {
            case Runs s when s.right().equals(right) && now.runs() ->
                    runsStill(state, s, now, lockstep);
            // The exit notification may have been missed, for example during adoption.
            case Runs s when s.right().equals(right) ->
                    ended(state, right, Cause.DIED, "exit status unknown");
            case InStart s when s.right().equals(right) -> Turn.of(state);
            case InStop s when !right.epoch().isAfter(s.right().epoch()) ->
                    s.inHand() ? Turn.of(state) : stopAgain(state, s);
            case ClearingUp s when !right.epoch().isAfter(s.right().epoch()) ->
                    clearUpAgain(state, s);
            case Ended s when s.right().equals(right) -> Turn.of(state, new Tell(s.news()));
            // The newer epoch's start may still be stopping the older instance.
            case InStart s when s.right().epoch().isAfter(right.epoch()) -> Turn.of(state);
            case Nothing _, InStart _, Runs _, InStop _, ClearingUp _, Ended _ ->
                    refusing(
                            state,
                            right,
                            state,
                            new Tell(
                                    new ReplicaGone(
                                            right, Cause.DIED, "process not found on the server")));
        };
    }

    private static Turn<ReplicaState, ReplicaCommand> runsStill(
            ReplicaState state, Runs runs, ReplicaContext now, Optional<RunRight> lockstep) {
        var commands = new ArrayList<ReplicaCommand>();
        lockstep.filter(partner -> ReplicaErrands.partner(runs.bond()).equals(Optional.of(partner)))
                .ifPresent(partner ->
                        commands.add(new ReplicaCommand.NoteLockstep(runs.right(), partner)));
        runs.trouble().ifPresent(news -> commands.add(new Tell(news)));
        now.trouble()
                .ifPresent(_ ->
                        commands.add(
                                new Tell(new VmInput.TroubleSeen(runs.right(), now.trouble()))));
        return new Turn<>(state, commands);
    }

    private static Turn<ReplicaState, ReplicaCommand> found(
            ReplicaState state, ReplicaInput.Found found) {
        var right = found.right();
        return switch (state.standing()) {
            case Nothing _ -> taken(state, found);
            case Ended s when right.epoch().isAfter(s.right().epoch()) -> taken(state, found);
            case Runs s when found.running() && right.epoch().isAfter(s.right().epoch()) -> {
                var turn = taken(state, found);
                var commands = new ArrayList<>(turn.commands());
                commands.add(new End(s.right(), true));
                yield new Turn<>(turn.state(), commands);
            }
            case Runs s when found.running() && s.right().epoch().isAfter(right.epoch()) ->
                    Turn.of(state, new End(right, true));
            case Ended _ when found.running() ->
                    Turn.of(state.standing(new InStop(right, true, true)), new End(right, true));
            case Runs _, Ended _, InStart _, InStop _, ClearingUp _ -> Turn.of(state);
        };
    }

    private static Turn<ReplicaState, ReplicaCommand> taken(
            ReplicaState state, ReplicaInput.Found found) {
        var right = found.right();
        return found.running()
                ? Turn.of(
                        state.standing(
                                new Runs(right, found.detail(), Optional.empty(), found.bond())),
                        new Tell(new VmInput.ReplicaSeen(right)))
                : ended(state, right, Cause.DIED, found.detail());
    }

    private static Turn<ReplicaState, ReplicaCommand> ended(
            ReplicaState state, RunRight right, Cause cause, String detail) {
        var news = new ReplicaGone(right, cause, detail);
        return refusing(state, right, state.standing(new Ended(right, news)), new Tell(news));
    }
}
