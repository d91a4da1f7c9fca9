package dev.belay.decision.replica;

import dev.belay.decision.Turn;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand.Await;
import dev.belay.decision.replica.ReplicaCommand.End;
import dev.belay.decision.replica.ReplicaCommand.GoSolo;
import dev.belay.decision.replica.ReplicaCommand.KeepFloor;
import dev.belay.decision.replica.ReplicaCommand.Prepare;
import dev.belay.decision.replica.ReplicaCommand.Raise;
import dev.belay.decision.replica.ReplicaCommand.Tell;
import dev.belay.decision.replica.ReplicaState.Alone;
import dev.belay.decision.replica.ReplicaState.Bond;
import dev.belay.decision.replica.ReplicaState.Borrows;
import dev.belay.decision.replica.ReplicaState.Copying;
import dev.belay.decision.replica.ReplicaState.Follows;
import dev.belay.decision.replica.ReplicaState.GoingSolo;
import dev.belay.decision.replica.ReplicaState.InStop;
import dev.belay.decision.replica.ReplicaState.Leads;
import dev.belay.decision.replica.ReplicaState.Runs;
import dev.belay.decision.replica.ReplicaState.Sends;
import dev.belay.model.RunRight;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What a replica that runs does with one on another server, as plain values.
 *
 * <pre>
 *  Alone --RaisePair--> Copying --Raised--> Leads          Follows
 *    ^ ^                   |                  |               |
 *    | +---- RaiseBroke ---+ (if undone)    GoSolo          GoSolo
 *    +------------------------- WentSolo -- GoingSolo <-----------+
 * </pre>
 *
 * <p>Invariants: with each second one a replica is raised once at most, over restarts of the
 * process too, for the floor covers the pair: an order that was held up on its way never starts one
 * that was given up. It leaves a partner only for an order that names this partner or a newer one.
 */
public final class ReplicaErrands {
    /** After so many tries to go on alone the replica is given up, and the VM starts anew. */
    static final int TRIES = 5;

    private ReplicaErrands() {}

    // ---- the second one

    /** The order to prepare it has come again while it lives. */
    static Turn<ReplicaState, ReplicaCommand> prepare(
            ReplicaState state, Runs runs, Prepare order) {
        if (!(runs.bond() instanceof Follows(var leader, var at))
                || !leader.equals(order.primary())) {
            return Turn.of(state);
        }
        // What it is prepared for may be something else by now.
        return Turn.of(
                state,
                at.filter(known -> known.purpose() == order.purpose())
                        .<ReplicaCommand>map(
                                known -> new Tell(new VmInput.SecondaryReady(runs.right(), known)))
                        .orElse(order));
    }

    /** Answers a repeated order with what the hypervisor still knew of the secondary. */
    static Turn<ReplicaState, ReplicaCommand> prepared(
            ReplicaState state, Runs runs, ReplicaInput.Prepared prepared) {
        return runs.bond() instanceof Follows(var primary, _) && primary.equals(prepared.primary())
                ? Turn.of(
                        state.standing(runs.with(new Follows(primary, Optional.of(prepared.at())))),
                        new Tell(new VmInput.SecondaryReady(runs.right(), prepared.at())))
                : Turn.of(state);
    }

    /**
     * Asks the hypervisor: only that knows whether the two are in lockstep, as this process may
     * have come up since.
     */
    static Turn<ReplicaState, ReplicaCommand> await(
            ReplicaState state, Runs runs, VmAction.AwaitLockstep order) {
        return follows(runs, order.primary())
                ? Turn.of(state, new Await(runs.right(), order.primary()))
                : Turn.of(state);
    }

    static Turn<ReplicaState, ReplicaCommand> inLockstep(
            ReplicaState state, Runs runs, ReplicaInput.InLockstep seen) {
        return follows(runs, seen.primary())
                ? Turn.of(state, new Tell(new VmInput.LockstepSeen(seen.primary(), runs.right())))
                : Turn.of(state);
    }

    private static boolean follows(Runs runs, RunRight primary) {
        return runs.bond() instanceof Follows s && s.primary().equals(primary);
    }

    // ---- the first one

    static Turn<ReplicaState, ReplicaCommand> raise(
            ReplicaState state, Runs runs, VmAction.RaisePair order) {
        var secondary = order.secondary();
        return switch (runs.bond()) {
            case Alone _ when !secondary.epoch().isAfter(state.floor()) ->
                    Turn.of(
                            state,
                            new Tell(
                                    new VmInput.RaiseFailed(
                                            runs.right(),
                                            secondary,
                                            "this sync attempt has already ended")));
            case Alone _ -> {
                var next = state.refusing(secondary.epoch());
                yield Turn.of(
                        next.standing(runs.with(new Copying(secondary, true))),
                        new KeepFloor(next.floor()),
                        new Raise(runs.right(), secondary, order.at()));
            }
            case Copying s when s.secondary().equals(secondary) ->
                    s.inHand()
                            ? Turn.of(state)
                            : Turn.of(
                                    state.standing(runs.with(new Copying(secondary, true))),
                                    new Raise(runs.right(), secondary, order.at()));
            case Leads s when s.secondary().equals(secondary) ->
                    Turn.of(
                            state,
                            new Tell(new VmInput.PairRaised(runs.right(), secondary, List.of())));
            // The one that it has is given up, or else there would be no newer one.
            case Copying s when secondary.epoch().isAfter(s.secondary().epoch()) ->
                    part(state, runs, s.secondary(), 1);
            case Leads s when secondary.epoch().isAfter(s.secondary().epoch()) ->
                    part(state, runs, s.secondary(), 1);
            case Borrows _, Sends _ -> ReplicaBorrowing.send(state, runs, order);
            case Copying _, Leads _, Follows _, GoingSolo _ -> Turn.of(state);
        };
    }

    static Turn<ReplicaState, ReplicaCommand> step(
            ReplicaState state, Runs runs, ReplicaInput.RaiseStep step) {
        return isRaising(runs, step.secondary())
                ? Turn.of(
                        state,
                        new Tell(
                                new VmInput.RaiseAdvanced(
                                        runs.right(),
                                        step.secondary(),
                                        step.stage(),
                                        step.percent())))
                : Turn.of(state);
    }

    static Turn<ReplicaState, ReplicaCommand> raised(
            ReplicaState state, Runs runs, ReplicaInput.Raised raised) {
        if (runs.bond() instanceof Sends(var lender, _) && lender.equals(raised.secondary())) {
            return ReplicaBorrowing.sent(state, runs, lender);
        }
        return isRaising(runs, raised.secondary())
                ? Turn.of(
                        state.standing(runs.with(new Leads(raised.secondary()))),
                        new Tell(
                                new VmInput.PairRaised(
                                        runs.right(), raised.secondary(), raised.timings())))
                : Turn.of(state);
    }

    static Turn<ReplicaState, ReplicaCommand> broke(
            ReplicaState state, Runs runs, ReplicaInput.RaiseBroke broke) {
        var secondary = broke.secondary();
        if (runs.bond() instanceof Sends(var lender, var sent) && lender.equals(secondary)) {
            return sent ? Turn.of(state) : ReplicaBorrowing.stays(state, runs, broke);
        }
        if (!isRaising(runs, secondary)) {
            return Turn.of(state);
        }
        if (!broke.undone()) {
            // Told again whenever the entity asks, until it orders to go on alone.
            return trouble(
                    state,
                    runs.with(new Copying(secondary, false)),
                    new VmInput.PartnerLost(runs.right(), secondary, broke.why()));
        }
        return Turn.of(
                state.standing(alone(runs)),
                new Tell(new VmInput.RaiseFailed(runs.right(), secondary, broke.why())));
    }

    private static boolean isRaising(Runs runs, RunRight secondary) {
        return (runs.bond() instanceof Copying s && s.secondary().equals(secondary))
                || runs.bond().equals(new Sends(secondary, false));
    }

    // ---- alone again

    static Turn<ReplicaState, ReplicaCommand> goSolo(
            ReplicaState state, Runs runs, VmAction.GoSolo order) {
        var loser = order.loser();
        var turn =
                switch (runs.bond()) {
                    case Alone _ -> done(state, runs, loser);
                    case Copying s -> leave(state, runs, s.secondary(), loser);
                    case Leads s -> leave(state, runs, s.secondary(), loser);
                    case Follows s when s.primary().equals(loser) -> part(state, runs, loser, 1);
                    case Follows _, Borrows _, Sends _ ->
                            Turn.<ReplicaState, ReplicaCommand>of(state);
                    case GoingSolo s when s.inHand() ->
                            Turn.<ReplicaState, ReplicaCommand>of(state);
                    case GoingSolo s when s.tries() >= TRIES -> giveUp(state, runs);
                    case GoingSolo s -> part(state, runs, s.loser(), s.tries() + 1);
                };
        return refusing(state, loser, turn);
    }

    /**
     * Leaves the partner, unless the order is about an earlier one: then it was held up on its way.
     */
    private static Turn<ReplicaState, ReplicaCommand> leave(
            ReplicaState state, Runs runs, RunRight partner, RunRight loser) {
        return partner.epoch().isAfter(loser.epoch())
                ? done(state, runs, loser)
                : part(state, runs, partner, 1);
    }

    private static Turn<ReplicaState, ReplicaCommand> done(
            ReplicaState state, Runs runs, RunRight loser) {
        return Turn.of(state, new Tell(new VmInput.SoloDone(runs.right(), loser, List.of())));
    }

    private static Turn<ReplicaState, ReplicaCommand> part(
            ReplicaState state, Runs runs, RunRight loser, int tries) {
        return Turn.of(
                state.standing(runs.with(new GoingSolo(loser, tries, true))),
                new GoSolo(runs.right(), loser));
    }

    static Turn<ReplicaState, ReplicaCommand> giveUp(ReplicaState state, Runs runs) {
        return Turn.of(
                state.standing(new InStop(runs.right(), true, true)), new End(runs.right(), true));
    }

    /** From here on no raise with the loser is begun, however late its order comes. */
    private static Turn<ReplicaState, ReplicaCommand> refusing(
            ReplicaState before, RunRight loser, Turn<ReplicaState, ReplicaCommand> turn) {
        if (!loser.epoch().isAfter(before.floor())) {
            return turn;
        }
        var commands = new ArrayList<ReplicaCommand>();
        commands.add(new KeepFloor(loser.epoch()));
        commands.addAll(turn.commands());
        return new Turn<>(turn.state().refusing(loser.epoch()), commands);
    }

    static Turn<ReplicaState, ReplicaCommand> parted(
            ReplicaState state, Runs runs, ReplicaInput.WentSolo parted) {
        return isParting(runs, parted.loser())
                ? Turn.of(
                        state.standing(alone(runs)),
                        new Tell(
                                new VmInput.SoloDone(
                                        runs.right(), parted.loser(), parted.timings())))
                : Turn.of(state);
    }

    static Turn<ReplicaState, ReplicaCommand> partFailed(
            ReplicaState state, Runs runs, ReplicaInput.GoSoloFailed failed) {
        return runs.bond() instanceof GoingSolo(var loser, var tries, _)
                        && loser.equals(failed.loser())
                ? Turn.of(state.standing(runs.with(new GoingSolo(loser, tries, false))))
                : Turn.of(state);
    }

    private static boolean isParting(Runs runs, RunRight loser) {
        return runs.bond() instanceof GoingSolo s && s.loser().equals(loser);
    }

    /** Without a partner, what was wrong with the pair does not matter any more. */
    private static Runs alone(Runs runs) {
        return runs.with(new Alone()).with(runs.trouble().filter(news -> !isOfPair(news)));
    }

    // ---- trouble

    /**
     * Keeps the trouble to tell it again. That of the pair does not replace that of the guest
     * itself.
     */
    static Turn<ReplicaState, ReplicaCommand> trouble(ReplicaState state, Runs runs, VmInput news) {
        if (news instanceof VmInput.DiskSilent) {
            // It may answer by the time that the entity asks.
            return Turn.of(state, new Tell(news));
        }
        if (!isOfPair(news)) {
            return Turn.of(state.standing(runs.with(Optional.of(news))), new Tell(news));
        }
        if (partner(runs.bond()).isEmpty()) {
            return Turn.of(state);
        }
        boolean first = runs.trouble().filter(known -> !isOfPair(known)).isEmpty();
        return Turn.of(state.standing(first ? runs.with(Optional.of(news)) : runs), new Tell(news));
    }

    private static boolean isOfPair(VmInput news) {
        return news instanceof VmInput.PairNews;
    }

    /** The partner, as long as neither of the two is told to go on alone. */
    public static Optional<RunRight> partner(Bond bond) {
        return switch (bond) {
            case Alone _, GoingSolo _ -> Optional.empty();
            case Copying s -> Optional.of(s.secondary());
            case Leads s -> Optional.of(s.secondary());
            case Follows s -> Optional.of(s.primary());
            case Borrows s -> Optional.of(s.holder());
            case Sends s -> Optional.of(s.lender());
        };
    }
}
