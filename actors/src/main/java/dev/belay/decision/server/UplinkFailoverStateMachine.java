package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Transition;
import dev.belay.decision.server.UplinkFailoverCommand.RequestUplink;
import dev.belay.decision.server.UplinkFailoverCommand.ReleaseUplink;
import dev.belay.decision.server.UplinkFailoverCommand.RerouteGuests;
import dev.belay.decision.server.UplinkFailoverCommand.RestoreGuestRoute;
import dev.belay.decision.server.UplinkFailoverCommand.Prepare;
import dev.belay.decision.server.UplinkFailoverInput.UplinkPolled;
import dev.belay.decision.server.UplinkFailoverState.Rerouted;
import dev.belay.decision.server.UplinkFailoverState.Requesting;
import dev.belay.decision.server.UplinkFailoverState.Direct;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Which way the guests of a bridge go when its uplink fails.
 *
 * <pre>
 *            the uplink failed          it opened its end
 *  Straight -----------------&gt; Asking -------------------&gt; Around
 *     ^  &lt;--------------------- | ^ &lt;---------------------- |
 *     |         well again           refused, or silent      |
 *     +-------- for long no need: well, or no guest ---------+
 * </pre>
 *
 * <p>Nothing here has to prevent a loop: guests that are led around are in a bridge of their own,
 * which has no uplink, so no order of events makes one.
 */
public final class UplinkFailoverStateMachine {
    /** So many unanswered questions in a row are a loss: one may be late. */
    private static final int MAX_UNANSWERED_POLLS = 3;

    private UplinkFailoverStateMachine() {}

    /**
     * @param failbackPolls so many looks the uplink must have been well until it is trusted again
     */
    public static Transition<UplinkFailoverState, UplinkFailoverCommand> decide(
            UplinkFailoverState state, UplinkFailoverInput input, int failbackPolls) {
        return switch (state) {
            case Direct s -> whenDirect(s, input);
            case Requesting s -> whenRequesting(s, input);
            case Rerouted s -> whenRerouted(s, input, failbackPolls);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenDirect(Direct state, UplinkFailoverInput input) {
        return switch (input) {
            case UplinkPolled poll when needsFailover(poll.uplink()) -> {
                var next = requestFromNextServer(poll, Set.of());
                // At once where nobody is heard: guests wait. Later ones may be asked for long.
                yield poll.uplink().health() == Health.FAILED
                                && next.state() instanceof Requesting(var request, _, _)
                                && request.isPresent()
                        ? withCommand(next, new Prepare(request.get()))
                        : next;
            }
            // An answer that nobody waits for any more.
            case UplinkFailoverInput.Opened(var failover) -> Transition.of(state, new ReleaseUplink(failover));
            case UplinkPolled _, UplinkFailoverInput.Refused _ -> Transition.of(state);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenRequesting(Requesting state, UplinkFailoverInput input) {
        return switch (input) {
            case UplinkPolled poll when !canFailOver(poll.uplink()) -> {
                var commands = new ArrayList<UplinkFailoverCommand>();
                commands.add(new RestoreGuestRoute(poll.uplink().bridge()));
                state.pendingRequest().map(ReleaseUplink::new).ifPresent(commands::add);
                yield new Transition<>(new Direct(), commands);
            }
            case UplinkPolled poll when state.pendingRequest().isPresent() && poll.periodic() && state.unansweredPolls() > 0 -> {
                var timedOutRequest = state.pendingRequest().get();
                var next = requestFromNextServer(poll, withServer(state.triedServers(), timedOutRequest.through()));
                yield withCommand(next, new ReleaseUplink(timedOutRequest));
            }
            // The first look may come a moment after the question.
            case UplinkPolled poll when state.pendingRequest().isPresent() ->
                    Transition.of(new Requesting(state.pendingRequest(), poll.periodic() ? 1 : state.unansweredPolls(), state.triedServers()));
            // All were tried: from the first again, but not at once.
            case UplinkPolled poll ->
                    requestFromNextServer(
                            poll,
                            poll.periodic() && state.triedServers().containsAll(poll.candidates())
                                    ? Set.of()
                                    : state.triedServers());
            case UplinkFailoverInput.Opened(var failover) when isPending(state, failover) ->
                    Transition.of(new Rerouted(failover, 0, 0), new RerouteGuests(failover));
            case UplinkFailoverInput.Opened(var failover) -> Transition.of(state, new ReleaseUplink(failover));
            case UplinkFailoverInput.Refused(var failover) when isPending(state, failover) ->
                    Transition.of(new Requesting(Optional.empty(), 0, withServer(state.triedServers(), failover.through())));
            case UplinkFailoverInput.Refused _ -> Transition.of(state);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenRerouted(
            Rerouted state, UplinkFailoverInput input, int failbackPolls) {
        return switch (input) {
            case UplinkPolled poll -> whenRerouted(state, poll, failbackPolls);
            case UplinkFailoverInput.Opened(var failover) when failover.equals(state.failover()) ->
                    Transition.of(new Rerouted(state.failover(), 0, state.idlePolls()));
            case UplinkFailoverInput.Opened(var failover) -> Transition.of(state, new ReleaseUplink(failover));
            case UplinkFailoverInput.Refused(var failover) when failover.equals(state.failover()) ->
                    Transition.of(new Requesting(Optional.empty(), 0, Set.of(failover.through())));
            case UplinkFailoverInput.Refused _ -> Transition.of(state);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenRerouted(Rerouted state, UplinkPolled poll, int failbackPolls) {
        var uplink = poll.uplink();
        boolean isHealthy = uplink.health() == Health.HEALTHY;
        int idlePolls = isHealthy || !uplink.hasGuests() ? state.idlePolls() + (poll.periodic() ? 1 : 0) : 0;
        int unansweredPolls = state.unansweredPolls() + (poll.periodic() ? 1 : 0);
        if (uplink.failoverBlocker().isPresent() || idlePolls >= failbackPolls || (isHealthy && unansweredPolls > MAX_UNANSWERED_POLLS)) {
            return Transition.of(new Direct(), new RestoreGuestRoute(uplink.bridge()), new ReleaseUplink(state.failover()));
        }
        if (unansweredPolls > MAX_UNANSWERED_POLLS) {
            return withCommand(requestFromNextServer(poll, Set.of(state.failover().through())), new ReleaseUplink(state.failover()));
        }
        var next = new Rerouted(state.failover(), unansweredPolls, idlePolls);
        return poll.periodic()
                ? Transition.of(next, uplinkRequest(state.failover(), uplink), new RerouteGuests(state.failover()))
                : Transition.of(next);
    }

    private static boolean needsFailover(Uplink uplink) {
        return canFailOver(uplink) && uplink.hasGuests();
    }

    /** A guest that is being led from one bridge to the other is in none for a moment. */
    private static boolean canFailOver(Uplink uplink) {
        return (uplink.health() == Health.FAILED || uplink.health() == Health.DEGRADED)
                && uplink.failoverBlocker().isEmpty();
    }

    /** Whoever was tried last may still carry the guests: that ends when nobody else is left. */
    private static Transition<UplinkFailoverState, UplinkFailoverCommand> requestFromNextServer(UplinkPolled poll, Set<ServerName> triedServers) {
        var candidate = poll.candidates().stream().filter(other -> !triedServers.contains(other)).findFirst();
        if (candidate.isEmpty()) {
            return Transition.of(
                    new Requesting(Optional.empty(), 0, triedServers), new RestoreGuestRoute(poll.uplink().bridge()));
        }
        var failover = new UplinkFailover(poll.uplink().bridge(), poll.self(), candidate.get(), poll.nextTunnelId());
        return Transition.of(new Requesting(Optional.of(failover), 0, triedServers), uplinkRequest(failover, poll.uplink()));
    }

    /** Without a carrier any other way is better; else only one by which the gateway is heard. */
    private static RequestUplink uplinkRequest(UplinkFailover failover, Uplink uplink) {
        return new RequestUplink(failover, uplink.health() == Health.DEGRADED);
    }

    private static boolean isPending(Requesting state, UplinkFailover failover) {
        return state.pendingRequest().filter(failover::equals).isPresent();
    }

    private static Set<ServerName> withServer(Set<ServerName> triedServers, ServerName server) {
        var result = new HashSet<>(triedServers);
        result.add(server);
        return result;
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> withCommand(
            Transition<UplinkFailoverState, UplinkFailoverCommand> transition, UplinkFailoverCommand command) {
        var commands = new ArrayList<>(transition.commands());
        commands.add(command);
        return new Transition<>(transition.state(), List.copyOf(commands));
    }
}
