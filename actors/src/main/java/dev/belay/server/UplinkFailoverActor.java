package dev.belay.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Transition;
import dev.belay.decision.server.Uplink;
import dev.belay.decision.server.UplinkFailover;
import dev.belay.decision.server.UplinkFailoverCommand;
import dev.belay.decision.server.UplinkFailoverInput;
import dev.belay.decision.server.UplinkFailoverState;
import dev.belay.decision.server.UplinkFailoverStateMachine;
import dev.belay.decision.server.UplinkLoans;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Tunnels this server's guest traffic through another server while an uplink is down. An uplink is
 * the NIC that connects a bridge to the client network. The server with the failed uplink is the
 * borrower, and the server that forwards the traffic is the lender. This actor plays both roles.
 *
 * <p>Servers negotiate directly, without consensus. That is safe because a tunnel cannot bypass
 * fencing. If a guest has no permission to run, its output is dropped at its tap device, before it
 * can reach the tunnel.
 */
public final class UplinkFailoverActor extends AbstractBehavior<UplinkFailoverActor.Message> {
    /**
     * Other nodes address this actor by path, so the name must not change. "Detour" is an earlier
     * term for uplink failover.
     */
    public static final String ACTOR_NAME = "detours";

    /** The kernel's tunnel IDs have 24 bits. */
    private static final int TUNNEL_ID_LIMIT = 1 << 24;

    public sealed interface Message {}

    /**
     * Sent every second by a server that needs to route its guest traffic through the receiver.
     *
     * @param requireGateway whether the receiver may accept only if it can reach the client
     *     network's gateway
     */
    public record RequestUplink(
            @WireName("detour") UplinkFailover failover,
            @WireName("ifHeard") boolean requireGateway)
            implements Message {}

    /** The lending server has opened its end of the tunnel. */
    public record TunnelOpened(@WireName("detour") UplinkFailover failover) implements Message {}

    /** The lending server has rejected the request or stopped lending its uplink. */
    public record UplinkRefused(
            @WireName("detour") UplinkFailover failover, @WireName("why") String reason)
            implements Message {}

    /** The borrowing server no longer needs the uplink. */
    public record UplinkReleased(@WireName("detour") UplinkFailover failover) implements Message {}

    private record FailoversLoaded(
            List<UplinkFailover> existingFailovers, Optional<Throwable> failure)
            implements Message {}

    private record LoadFailovers() implements Message {}

    /**
     * Triggers a check of all bridges.
     *
     * @param periodic true if the timer sent this message, false if an uplink changed
     */
    private record Poll(boolean periodic) implements Message {}

    private record OperationFailed(Throwable cause) implements Message {}

    /**
     * The collaborators and settings of the actor.
     *
     * @param lenderCandidates supplies the servers that could lend an uplink, best first
     * @param sendToPeer sends a message to this actor on another server, without delivery guarantee
     * @param requiredHealthyPolls the number of healthy polls after which an uplink is trusted
     *     again
     */
    public record Dependencies(
            ServerName self,
            Uplinks uplinks,
            Supplier<List<ServerName>> lenderCandidates,
            BiConsumer<ServerName, Message> sendToPeer,
            Duration pollInterval,
            int requiredHealthyPolls) {}

    private final Dependencies dependencies;
    private final SecureRandom random = new SecureRandom();
    private final Map<String, UplinkFailoverState> stateByBridge = new HashMap<>();

    private final Map<String, String> lastReasonBySubject = new HashMap<>();

    private UplinkLoans uplinkLoans = new UplinkLoans(Map.of());

    /**
     * No decisions are made until the actor has found the failovers that an earlier node process
     * left active.
     */
    private boolean initialized;

    public static Behavior<Message> create(Dependencies dependencies) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(
                        timers -> new UplinkFailoverActor(context, timers, dependencies)));
    }

    private UplinkFailoverActor(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            Dependencies dependencies) {
        super(context);
        context.setLoggerName(UplinkFailoverActor.class);
        this.dependencies = dependencies;
        var self = context.getSelf();
        dependencies.uplinks().addChangeListener(() -> self.tell(new Poll(false)));
        loadFailovers();
        timers.startTimerWithFixedDelay(new Poll(true), dependencies.pollInterval());
    }

    private void loadFailovers() {
        getContext()
                .pipeToSelf(
                        dependencies.uplinks().existingFailovers(),
                        (existingFailovers, failure) ->
                                new FailoversLoaded(
                                        existingFailovers == null ? List.of() : existingFailovers,
                                        Optional.ofNullable(failure)));
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case LoadFailovers() -> loadFailovers();
            case FailoversLoaded(var existingFailovers, var failure) ->
                    onFailoversLoaded(existingFailovers, failure);
            case Poll(var periodic) when initialized -> pollBridges(periodic);
            case RequestUplink(var failover, var requireGateway)
                    when initialized && isSelf(failover.uplinkLender()) ->
                    applyUplinkLoanTransition(
                            uplinkLoans.onRequest(
                                    failover,
                                    requireGateway,
                                    dependencies.uplinks().inspect(failover.bridge())));
            case UplinkReleased(var failover) when initialized ->
                    applyUplinkLoanTransition(uplinkLoans.onRelease(failover));
            case TunnelOpened(var failover) when initialized && isSelf(failover.uplinkBorrower()) ->
                    decide(failover.bridge(), new UplinkFailoverInput.Opened(failover));
            case UplinkRefused(var failover, var reason)
                    when initialized && isSelf(failover.uplinkBorrower()) -> {
                warnIfChanged(
                        failover.uplinkLender()
                                + " refused uplink failover for "
                                + failover.bridge(),
                        reason);
                decide(failover.bridge(), new UplinkFailoverInput.Refused(failover));
                onUplinkPolled(dependencies.uplinks().inspect(failover.bridge()), false);
            }
            case OperationFailed(var reason) ->
                    warnIfChanged(
                            "could not reroute guest traffic (will retry)",
                            String.valueOf(reason.getMessage()));
            // These messages are safe to drop, because polls and requests repeat.
            case Poll _, RequestUplink _, UplinkReleased _, TunnelOpened _, UplinkRefused _ -> {}
        }
        return this;
    }

    private void warnIfChanged(String subject, String reason) {
        if (!reason.equals(lastReasonBySubject.put(subject, reason))) {
            getContext().getLog().warn("{}: {}", subject, reason);
        }
    }

    private boolean isSelf(ServerName server) {
        return server.equals(dependencies.self());
    }

    /**
     * Resumes the failovers of an earlier node process, so that guests are unaffected by the
     * restart.
     */
    private void onFailoversLoaded(
            List<UplinkFailover> existingFailovers, Optional<Throwable> failure) {
        if (failure.isPresent()) {
            getContext()
                    .getLog()
                    .error("could not check for active uplink failovers; retrying", failure.get());
            getContext()
                    .scheduleOnce(
                            dependencies.pollInterval(),
                            getContext().getSelf(),
                            new LoadFailovers());
            return;
        }
        var existingLoans = new HashMap<UplinkFailover, Integer>();
        for (var failover : existingFailovers) {
            getContext().getLog().info("found {}", failover);
            if (isSelf(failover.uplinkBorrower())) {
                stateByBridge.put(
                        failover.bridge(), new UplinkFailoverState.Rerouted(failover, 0, 0));
            } else {
                existingLoans.put(failover, 0);
            }
        }
        uplinkLoans = new UplinkLoans(existingLoans);
        initialized = true;
        pollBridges(false);
    }

    /**
     * Polls all bridges. Bridges that no longer exist are included so that their failovers are
     * undone.
     */
    private void pollBridges(boolean periodic) {
        var bridges = new TreeSet<>(dependencies.uplinks().bridges());
        bridges.addAll(stateByBridge.keySet());
        uplinkLoans
                .pollsSinceRenewal()
                .keySet()
                .forEach(failover -> bridges.add(failover.bridge()));
        bridges.forEach(bridge -> onUplinkPolled(dependencies.uplinks().inspect(bridge), periodic));
    }

    private void onUplinkPolled(Uplink uplink, boolean periodic) {
        if (uplink.hasGuests()) {
            // Warns before failover is needed, while the operator can still fix the problem.
            uplink.failoverBlocker()
                    .or(() ->
                            uplink.health() == Health.UNKNOWN
                                    ? Optional.of(uplink.reason())
                                    : Optional.empty())
                    .ifPresent(reason ->
                            warnIfChanged(
                                    "uplink failover is unavailable for guests on %s"
                                            .formatted(uplink.bridge()),
                                    reason));
        }
        decide(
                uplink.bridge(),
                new UplinkFailoverInput.UplinkPolled(
                        uplink,
                        dependencies.self(),
                        uplink.health() == Health.HEALTHY
                                ? List.of()
                                : dependencies.lenderCandidates().get(),
                        random.nextInt(1, TUNNEL_ID_LIMIT),
                        periodic));
        applyUplinkLoanTransition(uplinkLoans.onPoll(uplink, periodic));
    }

    private void decide(String bridge, UplinkFailoverInput input) {
        var state = stateByBridge.getOrDefault(bridge, new UplinkFailoverState.Direct());
        var transition =
                UplinkFailoverStateMachine.decide(
                        state, input, dependencies.requiredHealthyPolls());
        if (transition.state().getClass() != state.getClass()) {
            getContext().getLog().info("guests on {}: {} -> {}", bridge, state, transition.state());
        }
        stateByBridge.put(bridge, transition.state());
        transition.commands().forEach(this::execute);
    }

    private void applyUplinkLoanTransition(
            Transition<UplinkLoans, UplinkFailoverCommand> transition) {
        uplinkLoans = transition.state();
        transition.commands().forEach(this::execute);
    }

    private void execute(UplinkFailoverCommand command) {
        switch (command) {
            case UplinkFailoverCommand.RequestUplink(var failover, var requireGateway) ->
                    dependencies
                            .sendToPeer()
                            .accept(
                                    failover.uplinkLender(),
                                    new RequestUplink(failover, requireGateway));
            case UplinkFailoverCommand.ReleaseUplink(var failover) ->
                    dependencies
                            .sendToPeer()
                            .accept(failover.uplinkLender(), new UplinkReleased(failover));
            case UplinkFailoverCommand.Refuse(var failover, var reason) ->
                    dependencies
                            .sendToPeer()
                            .accept(failover.uplinkBorrower(), new UplinkRefused(failover, reason));
            case UplinkFailoverCommand.PrepareTunnel(var failover) ->
                    reportOnFailure(dependencies.uplinks().prepareReroute(failover));
            case UplinkFailoverCommand.RerouteGuests(var failover) ->
                    reportOnFailure(dependencies.uplinks().rerouteGuests(failover));
            case UplinkFailoverCommand.RestoreGuestRoute(var bridge) ->
                    reportOnFailure(dependencies.uplinks().restoreGuestRoute(bridge));
            case UplinkFailoverCommand.StopLendingUplink(var failover) ->
                    reportOnFailure(dependencies.uplinks().stopLendingUplink(failover));
            case UplinkFailoverCommand.LendUplink(var failover) ->
                    reportOnFailure(
                            dependencies
                                    .uplinks()
                                    .lendUplink(failover)
                                    .thenRun(() ->
                                            dependencies
                                                    .sendToPeer()
                                                    .accept(
                                                            failover.uplinkBorrower(),
                                                            new TunnelOpened(failover))));
        }
    }

    private void reportOnFailure(CompletionStage<Void> operation) {
        var self = getContext().getSelf();
        operation.whenComplete((_, failure) -> {
            if (failure != null) {
                self.tell(new OperationFailed(failure));
            }
        });
    }
}
