package dev.belay.decision.server;

import dev.belay.decision.Turn;
import dev.belay.decision.VmAction;
import dev.belay.decision.server.IncarnationCommand.Adopt;
import dev.belay.decision.server.IncarnationCommand.Clean;
import dev.belay.decision.server.IncarnationCommand.HoldLease;
import dev.belay.decision.server.IncarnationCommand.Join;
import dev.belay.decision.server.IncarnationCommand.Keep;
import dev.belay.decision.server.IncarnationState.Adopting;
import dev.belay.decision.server.IncarnationState.Asking;
import dev.belay.decision.server.IncarnationState.Cleaning;
import dev.belay.decision.server.IncarnationState.Serving;
import dev.belay.model.Incarnation;

/**
 * Pure state machine for how a server's node acquires and holds its incarnation.
 *
 * <pre>
 *  Adopting --Adopted--> Asking --Welcome--> Serving
 *                         | ^ ^                | |
 *               MustClean | | +- LeaseRefused -+ | MustClean
 *                         v |                    |
 *                       Cleaning <---------------+
 *
 *  Serving --Leave--> Leaving --AllShutDown--> Ending --CleanDone--> Left
 * </pre>
 *
 * <p>Invariants: an incarnation that was declared clean is never reused, even across node restarts,
 * because the declaration is persisted before it is sent. Neither is an incarnation from an earlier
 * boot: a node that accepted such a stale welcome would consider itself admitted while the cluster
 * log waits for its next incarnation. Start orders are accepted only for the current incarnation
 * (safety.md 1, 11).
 */
public final class IncarnationLife {
    private IncarnationLife() {}

    public static Turn<IncarnationState, IncarnationCommand> decide(
            IncarnationState state, IncarnationInput input) {
        if (input instanceof IncarnationInput.Leave) {
            return leave(state);
        }
        return switch (state) {
            case IncarnationState.Leaving s -> whenLeaving(s, input);
            case IncarnationState.Ending s -> whenEnding(s, input);
            case IncarnationState.Left s -> whenLeft(s, input);
            case Adopting s -> whenAdopting(s, input);
            case Asking s -> whenAsking(s, input);
            case Serving s -> whenServing(s, input);
            case Cleaning s -> whenCleaning(s, input);
        };
    }

    /**
     * Whether to pass this order on to the VM's instance. Stop orders are always accepted once the
     * node knows what is running. Other orders require the current incarnation, and are dropped
     * when it is about to end.
     */
    public static boolean takes(IncarnationState state, VmAction.Order order) {
        boolean stops = order instanceof VmAction.StopReplica;
        return switch (state) {
            case Serving(var held) -> stops || order.right().incarnation().equals(held);
            case Asking(var held, var clean) ->
                    stops || (!clean && order.right().incarnation().equals(held));
            case IncarnationState.Leaving _ -> stops;
            case Adopting _, Cleaning _, IncarnationState.Ending _, IncarnationState.Left _ ->
                    false;
        };
    }

    /** The server announces its departure only after its last VM has stopped. */
    private static Turn<IncarnationState, IncarnationCommand> leave(IncarnationState state) {
        return switch (state) {
            case Serving(var held) ->
                    Turn.of(
                            new IncarnationState.Leaving(held),
                            new IncarnationCommand.ShutDownAll());
            case Asking(var held, var clean) when clean -> farewell(held);
            case Adopting(var held, _, _) -> end(held);
            case Asking(var held, _) -> end(held);
            case Cleaning(_, var upTo, var inHand) ->
                    Turn.of(new IncarnationState.Ending(upTo, inHand));
            case IncarnationState.Leaving _, IncarnationState.Ending _, IncarnationState.Left _ ->
                    Turn.of(state);
        };
    }

    private static Turn<IncarnationState, IncarnationCommand> end(Incarnation held) {
        return Turn.of(
                new IncarnationState.Ending(held, true),
                new HoldLease(Incarnation.NONE),
                new Clean(held));
    }

    private static Turn<IncarnationState, IncarnationCommand> farewell(Incarnation held) {
        return Turn.of(new IncarnationState.Left(held), new IncarnationCommand.Farewell(held));
    }

    /** The server keeps its lease while its guests shut down, which can take a while. */
    private static Turn<IncarnationState, IncarnationCommand> whenLeaving(
            IncarnationState.Leaving s, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.AllShutDown() -> end(s.held());
            case IncarnationInput.MustClean(var upTo, var fenced)
                    when fenced && !s.held().isAfter(upTo) ->
                    end(upTo);
            case IncarnationInput.LeaseRefused(var incarnation) when incarnation.equals(s.held()) ->
                    end(s.held());
            default -> Turn.of(s);
        };
    }

    private static Turn<IncarnationState, IncarnationCommand> whenEnding(
            IncarnationState.Ending s, IncarnationInput input) {
        return switch (input) {
            // Existing disks may belong to another cluster. The next start checks that.
            case IncarnationInput.CleanDone() when s.held().equals(Incarnation.NONE) ->
                    farewell(s.held());
            case IncarnationInput.CleanDone() -> {
                var left = farewell(s.held());
                yield Turn.of(left.state(), new Keep(s.held(), true), left.commands().getFirst());
            }
            case IncarnationInput.CleanFailed() ->
                    Turn.of(new IncarnationState.Ending(s.held(), false));
            case IncarnationInput.Tick() when !s.inHand() -> end(s.held());
            default -> Turn.of(s);
        };
    }

    /** Resends the farewell until the process exits, because messages can be lost. */
    private static Turn<IncarnationState, IncarnationCommand> whenLeft(
            IncarnationState.Left s, IncarnationInput input) {
        return input instanceof IncarnationInput.Tick ? farewell(s.held()) : Turn.of(s);
    }

    /** Ignores other input until running instances are adopted. Senders retry. */
    private static Turn<IncarnationState, IncarnationCommand> whenAdopting(
            Adopting s, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.Adopted() when s.held().equals(Incarnation.NONE) ->
                    ask(s.held(), false);
            case IncarnationInput.Adopted() ->
                    s.rebooted() && !s.clean()
                            ? clean(s.held(), s.held())
                            : ask(s.held(), s.clean());
            case IncarnationInput.Tick() -> Turn.of(s, new Adopt());
            case IncarnationInput.Welcome _,
                    IncarnationInput.MustClean _,
                    IncarnationInput.CleanDone _,
                    IncarnationInput.CleanFailed _,
                    IncarnationInput.LeaseRefused _,
                    IncarnationInput.Leave _,
                    IncarnationInput.AllShutDown _ ->
                    Turn.of(s);
        };
    }

    private static Turn<IncarnationState, IncarnationCommand> whenAsking(
            Asking s, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.Tick() -> ask(s.held(), s.clean());
            // A late welcome must not revive an incarnation that was declared clean.
            case IncarnationInput.Welcome(var incarnation)
                    when s.held().isAfter(incarnation)
                            || (s.clean() && s.held().equals(incarnation)) ->
                    Turn.of(s);
            // A new incarnation requires that all earlier instances have been killed.
            case IncarnationInput.Welcome(var incarnation)
                    when !s.clean() && !s.held().equals(incarnation) ->
                    clean(s.held(), incarnation);
            case IncarnationInput.Welcome(var incarnation) ->
                    Turn.of(
                            new Serving(incarnation),
                            new Keep(incarnation, false),
                            new HoldLease(incarnation));
            case IncarnationInput.MustClean(var upTo, _)
                    when s.held().isAfter(upTo) && !upTo.equals(Incarnation.NONE) ->
                    Turn.of(s);
            case IncarnationInput.MustClean(var upTo, _) when s.clean() && s.held().equals(upTo) ->
                    Turn.of(s);
            case IncarnationInput.MustClean(var upTo, _) -> clean(s.held(), upTo);
            case IncarnationInput.LeaseRefused(var incarnation) ->
                    incarnation.equals(s.held()) ? ask(s.held(), s.clean()) : Turn.of(s);
            case IncarnationInput.Adopted _,
                    IncarnationInput.CleanDone _,
                    IncarnationInput.Leave _,
                    IncarnationInput.AllShutDown _,
                    IncarnationInput.CleanFailed _ ->
                    Turn.of(s);
        };
    }

    private static Turn<IncarnationState, IncarnationCommand> whenServing(
            Serving s, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.Tick() -> Turn.of(s, new Join(s.held(), false));
            case IncarnationInput.Welcome(var incarnation) when incarnation.equals(s.held()) ->
                    Turn.of(s, new HoldLease(incarnation));
            case IncarnationInput.Welcome(var incarnation) when incarnation.isAfter(s.held()) ->
                    clean(s.held(), incarnation);
            case IncarnationInput.Welcome _ -> Turn.of(s);
            case IncarnationInput.MustClean(var upTo, var fenced)
                    when s.held().isAfter(upTo) || (s.held().equals(upTo) && !fenced) ->
                    Turn.of(s);
            case IncarnationInput.MustClean(var upTo, _) -> clean(s.held(), upTo);
            case IncarnationInput.LeaseRefused(var incarnation) ->
                    incarnation.equals(s.held()) ? ask(s.held(), false) : Turn.of(s);
            case IncarnationInput.Adopted _,
                    IncarnationInput.CleanDone _,
                    IncarnationInput.Leave _,
                    IncarnationInput.AllShutDown _,
                    IncarnationInput.CleanFailed _ ->
                    Turn.of(s);
        };
    }

    /** Reports nothing and accepts no orders until all instances have been killed. */
    private static Turn<IncarnationState, IncarnationCommand> whenCleaning(
            Cleaning s, IncarnationInput input) {
        return switch (input) {
            case IncarnationInput.CleanDone() ->
                    Turn.of(
                            new Asking(s.upTo(), true),
                            new Keep(s.upTo(), true),
                            new Join(s.upTo(), true));
            case IncarnationInput.CleanFailed() -> Turn.of(new Cleaning(s.held(), s.upTo(), false));
            case IncarnationInput.Tick() when !s.inHand() -> clean(s.held(), s.upTo());
            case IncarnationInput.Tick _,
                    IncarnationInput.Adopted _,
                    IncarnationInput.Leave _,
                    IncarnationInput.AllShutDown _,
                    IncarnationInput.Welcome _,
                    IncarnationInput.MustClean _,
                    IncarnationInput.LeaseRefused _ ->
                    Turn.of(s);
        };
    }

    private static Turn<IncarnationState, IncarnationCommand> ask(Incarnation held, boolean clean) {
        return Turn.of(new Asking(held, clean), new Join(held, clean));
    }

    private static Turn<IncarnationState, IncarnationCommand> clean(
            Incarnation held, Incarnation upTo) {
        return Turn.of(
                new Cleaning(held, upTo, true),
                new HoldLease(Incarnation.NONE),
                // Requested only for a server that the cluster log does not know.
                new Clean(upTo, upTo.equals(Incarnation.NONE)));
    }
}
