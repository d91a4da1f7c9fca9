package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Transition;
import dev.belay.decision.server.UplinkFailoverCommand.PrepareTunnel;
import dev.belay.decision.server.UplinkFailoverCommand.ReleaseUplink;
import dev.belay.decision.server.UplinkFailoverCommand.RequestUplink;
import dev.belay.decision.server.UplinkFailoverCommand.RerouteGuests;
import dev.belay.decision.server.UplinkFailoverCommand.RestoreGuestRoute;
import dev.belay.decision.server.UplinkFailoverInput.UplinkPolled;
import dev.belay.decision.server.UplinkFailoverState.Direct;
import dev.belay.decision.server.UplinkFailoverState.Requesting;
import dev.belay.decision.server.UplinkFailoverState.Rerouted;
import dev.belay.model.ServerName;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The pure state machine that tunnels a bridge's guest traffic through another server while the
 * bridge's own uplink is unhealthy.
 *
 * <pre>
 *           uplink failed                  tunnel opened
 *  Direct -----------------&gt; Requesting -------------------&gt; Rerouted
 *     ^   &lt;-----------------            &lt;-------------------    |
 *     |    uplink recovered             refused or timed out    |
 *     +------- uplink healthy or unused for long enough --------+
 * </pre>
 *
 * <p>No order of events can create a forwarding loop, because rerouted guests are attached to a
 * separate bridge that has no uplink.
 */
public final class UplinkFailoverStateMachine {
    /**
     * The lender (the server whose uplink carries the traffic) counts as lost only after this many
     * unanswered polls, so that late replies are tolerated.
     */
    private static final int MAX_UNANSWERED_POLLS = 3;

    private UplinkFailoverStateMachine() {}

    /**
     * Decides how to handle an input.
     *
     * @param failbackPolls how many consecutive polls the uplink must be healthy or unused before
     *     traffic returns to it
     */
    public static Transition<UplinkFailoverState, UplinkFailoverCommand> decide(
            UplinkFailoverState state, UplinkFailoverInput input, int failbackPolls) {
        return switch (state) {
            case Direct s -> whenDirect(s, input);
            case Requesting s -> whenRequesting(s, input);
            case Rerouted s -> whenRerouted(s, input, failbackPolls);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenDirect(
            Direct state, UplinkFailoverInput input) {
        return switch (input) {
            case UplinkPolled poll when needsFailover(poll.uplink()) -> {
                var next = requestFromNextServer(poll, Set.of());
                // If the uplink has failed, the guests are offline. To shorten the outage, prepare
                // the tunnel without waiting for the other server's reply. Only this first request
                // does so, because retries may continue for a long time.
                yield poll.uplink().health() == Health.FAILED
                                && next.state() instanceof Requesting(var request, _, _)
                                && request.isPresent()
                        ? withCommand(next, new PrepareTunnel(request.get()))
                        : next;
            }
            // This is a late reply to an abandoned request.
            case UplinkFailoverInput.Opened(var failover) ->
                    Transition.of(state, new ReleaseUplink(failover));
            case UplinkPolled _, UplinkFailoverInput.Refused _ -> Transition.of(state);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenRequesting(
            Requesting state, UplinkFailoverInput input) {
        return switch (input) {
            case UplinkPolled poll when !isUnhealthyAndCanFailOver(poll.uplink()) -> {
                var commands = new ArrayList<UplinkFailoverCommand>();
                commands.add(new RestoreGuestRoute(poll.uplink().bridge()));
                state.pendingRequest().map(ReleaseUplink::new).ifPresent(commands::add);
                yield new Transition<>(new Direct(), commands);
            }
            case UplinkPolled poll
                    when state.pendingRequest().isPresent()
                            && poll.periodic()
                            && state.unansweredPolls() > 0 -> {
                var timedOutRequest = state.pendingRequest().get();
                var next =
                        requestFromNextServer(
                                poll,
                                withServer(state.triedServers(), timedOutRequest.uplinkLender()));
                yield withCommand(next, new ReleaseUplink(timedOutRequest));
            }
            // Do not time out on the first poll, which may come right after the request.
            case UplinkPolled poll when state.pendingRequest().isPresent() ->
                    Transition.of(
                            new Requesting(
                                    state.pendingRequest(),
                                    poll.periodic() ? 1 : state.unansweredPolls(),
                                    state.triedServers()));
            // Once all servers have been tried, start over at the next periodic poll.
            case UplinkPolled poll ->
                    requestFromNextServer(
                            poll,
                            poll.periodic() && state.triedServers().containsAll(poll.candidates())
                                    ? Set.of()
                                    : state.triedServers());
            case UplinkFailoverInput.Opened(var failover) when isPending(state, failover) ->
                    Transition.of(new Rerouted(failover, 0, 0), new RerouteGuests(failover));
            case UplinkFailoverInput.Opened(var failover) ->
                    Transition.of(state, new ReleaseUplink(failover));
            case UplinkFailoverInput.Refused(var failover) when isPending(state, failover) ->
                    Transition.of(
                            new Requesting(
                                    Optional.empty(),
                                    0,
                                    withServer(state.triedServers(), failover.uplinkLender())));
            case UplinkFailoverInput.Refused _ -> Transition.of(state);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> whenRerouted(
            Rerouted state, UplinkFailoverInput input, int failbackPolls) {
        return switch (input) {
            case UplinkPolled poll -> onPollWhileRerouted(state, poll, failbackPolls);
            case UplinkFailoverInput.Opened(var failover) when failover.equals(state.failover()) ->
                    Transition.of(new Rerouted(state.failover(), 0, state.pollsSinceNeeded()));
            case UplinkFailoverInput.Opened(var failover) ->
                    Transition.of(state, new ReleaseUplink(failover));
            case UplinkFailoverInput.Refused(var failover) when failover.equals(state.failover()) ->
                    Transition.of(
                            new Requesting(Optional.empty(), 0, Set.of(failover.uplinkLender())));
            case UplinkFailoverInput.Refused _ -> Transition.of(state);
        };
    }

    private static Transition<UplinkFailoverState, UplinkFailoverCommand> onPollWhileRerouted(
            Rerouted state, UplinkPolled poll, int failbackPolls) {
        var uplink = poll.uplink();
        boolean isHealthy = uplink.health() == Health.HEALTHY;
        int pollsSinceNeeded =
                isHealthy || !uplink.hasGuests()
                        ? state.pollsSinceNeeded() + (poll.periodic() ? 1 : 0)
                        : 0;
        int unansweredPolls = state.unansweredPolls() + (poll.periodic() ? 1 : 0);
        if (uplink.failoverBlocker().isPresent()
                || pollsSinceNeeded >= failbackPolls
                || (isHealthy && unansweredPolls > MAX_UNANSWERED_POLLS)) {
            return Transition.of(
                    new Direct(),
                    new RestoreGuestRoute(uplink.bridge()),
                    new ReleaseUplink(state.failover()));
        }
        if (unansweredPolls > MAX_UNANSWERED_POLLS) {
            return withCommand(
                    requestFromNextServer(poll, Set.of(state.failover().uplinkLender())),
                    new ReleaseUplink(state.failover()));
        }
        var next = new Rerouted(state.failover(), unansweredPolls, pollsSinceNeeded);
        return poll.periodic()
                ? Transition.of(
                        next,
                        uplinkRequest(state.failover(), uplink),
                        new RerouteGuests(state.failover()))
                : Transition.of(next);
    }

    private static boolean needsFailover(Uplink uplink) {
        return isUnhealthyAndCanFailOver(uplink) && uplink.hasGuests();
    }

    /**
     * Does not require guests on the bridge, because a guest briefly belongs to no bridge while it
     * is being rerouted.
     */
    private static boolean isUnhealthyAndCanFailOver(Uplink uplink) {
        return (uplink.health() == Health.FAILED || uplink.health() == Health.DEGRADED)
                && uplink.failoverBlocker().isEmpty();
    }

    /**
     * Asks the next untried server to carry the traffic. Guests that are already rerouted stay on
     * their previous tunnel in the meantime. Their direct route is restored only when no candidate
     * is left.
     */
    private static Transition<UplinkFailoverState, UplinkFailoverCommand> requestFromNextServer(
            UplinkPolled poll, Set<ServerName> triedServers) {
        var candidate =
                poll.candidates().stream()
                        .filter(other -> !triedServers.contains(other))
                        .findFirst();
        if (candidate.isEmpty()) {
            return Transition.of(
                    new Requesting(Optional.empty(), 0, triedServers),
                    new RestoreGuestRoute(poll.uplink().bridge()));
        }
        var failover =
                new UplinkFailover(
                        poll.uplink().bridge(), poll.self(), candidate.get(), poll.nextTunnelId());
        return Transition.of(
                new Requesting(Optional.of(failover), 0, triedServers),
                uplinkRequest(failover, poll.uplink()));
    }

    /**
     * Builds the request to use another server's uplink. If the local uplink has failed, any other
     * uplink will do. If it is only degraded, the other server must be able to reach the gateway.
     */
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
            Transition<UplinkFailoverState, UplinkFailoverCommand> transition,
            UplinkFailoverCommand command) {
        var commands = new ArrayList<>(transition.commands());
        commands.add(command);
        return new Transition<>(transition.state(), List.copyOf(commands));
    }
}
