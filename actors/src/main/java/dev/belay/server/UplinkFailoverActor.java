package dev.belay.server;

import dev.belay.model.WireName;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Transition;
import dev.belay.decision.server.UplinkFailover;
import dev.belay.decision.server.UplinkFailoverCommand;
import dev.belay.decision.server.UplinkFailoverInput;
import dev.belay.decision.server.UplinkFailoverStateMachine;
import dev.belay.decision.server.UplinkFailoverLoans;
import dev.belay.decision.server.UplinkFailoverState;
import dev.belay.decision.server.Uplink;
import dev.belay.model.ServerName;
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
 * Leads the guests of this server through another one while their bridge's uplink is dead, and
 * those of others through this one. The servers ask each other, and no journal: what a guest may
 * say is guarded at its tap as ever, and a guest that is led around is where its cable leads.
 */
public final class UplinkFailoverActor extends AbstractBehavior<UplinkFailoverActor.Message> {
    /** Child of the guardian, so that any node can address it without a registry. */
    public static final String ACTOR_NAME = "detours";

    /** The kernel's numbers of such tunnels have 24 bits. */
    private static final int TUNNEL_ID_LIMIT = 1 << 24;

    public sealed interface Message {}

    /**
     * From another server, each second: may its guests go through here?
     *
     * @param requireGateway only if the gateway is heard here
     */
    public record RequestUplink(@WireName("detour") UplinkFailover failover, @WireName("ifHeard") boolean requireGateway) implements Message {}

    /** From the server that was asked: its end is open. */
    public record TunnelOpened(@WireName("detour") UplinkFailover failover) implements Message {}

    /** From the server that was asked: not, or not any more. */
    public record UplinkRefused(@WireName("detour") UplinkFailover failover, @WireName("why") String reason) implements Message {}

    /** From the server that asked. */
    public record UplinkReleased(@WireName("detour") UplinkFailover failover) implements Message {}

    private record RecoveryFinished(List<UplinkFailover> existingFailovers, Optional<Throwable> failure) implements Message {}

    private record Recover() implements Message {}

    private record Poll(boolean periodic) implements Message {}

    private record OperationFailed(Throwable cause) implements Message {}

    /**
     * @param candidates servers that may help with this one's guests, the best first
     * @param sendToPeer sends to this actor of another server, best effort
     * @param pollInterval between two looks
     * @param requiredHealthyPolls so many looks an uplink must have been well until it is trusted again
     */
    public record Dependencies(
            ServerName self,
            Uplinks uplinks,
            Supplier<List<ServerName>> candidates,
            BiConsumer<ServerName, Message> sendToPeer,
            Duration pollInterval,
            int requiredHealthyPolls) {}

    private final Dependencies dependencies;
    private final SecureRandom random = new SecureRandom();
    private final Map<String, UplinkFailoverState> stateByBridge = new HashMap<>();

    /** In the log, by what it is about. */
    private final Map<String, String> lastWarnings = new HashMap<>();

    private UplinkFailoverLoans loans = new UplinkFailoverLoans(Map.of());

    /** Until it is known what an earlier process left, nothing is decided. */
    private boolean recovered;

    public static Behavior<Message> create(Dependencies dependencies) {
        return Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new UplinkFailoverActor(context, timers, dependencies)));
    }

    private UplinkFailoverActor(
            ActorContext<Message> context, TimerScheduler<Message> timers, Dependencies dependencies) {
        super(context);
        context.setLoggerName(UplinkFailoverActor.class);
        this.dependencies = dependencies;
        var self = context.getSelf();
        dependencies.uplinks().setChangeListener(() -> self.tell(new Poll(false)));
        recover();
        timers.startTimerWithFixedDelay(new Poll(true), dependencies.pollInterval());
    }

    private void recover() {
        getContext()
                .pipeToSelf(
                        dependencies.uplinks().existingFailovers(),
                        (existingFailovers, failure) ->
                                new RecoveryFinished(
                                        existingFailovers == null ? List.of() : existingFailovers,
                                        Optional.ofNullable(failure)));
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Recover() -> recover();
            case RecoveryFinished(var existingFailovers, var failure) -> onRecoveryFinished(existingFailovers, failure);
            case Poll(var periodic) when recovered -> pollBridges(periodic);
            case RequestUplink(var failover, var requireGateway) when recovered && isLocal(failover.through()) ->
                    applyLoanTransition(loans.onRequest(failover, requireGateway, dependencies.uplinks().inspect(failover.bridge())));
            case UplinkReleased(var failover) when recovered -> applyLoanTransition(loans.onRelease(failover));
            case TunnelOpened(var failover) when recovered && isLocal(failover.from()) ->
                    decide(failover.bridge(), new UplinkFailoverInput.Opened(failover));
            case UplinkRefused(var failover, var reason) when recovered && isLocal(failover.from()) -> {
                warnOnce(failover.through() + " refused uplink failover for " + failover.bridge(), reason);
                decide(failover.bridge(), new UplinkFailoverInput.Refused(failover));
                onUplinkPolled(dependencies.uplinks().inspect(failover.bridge()), false);
            }
            case OperationFailed(var reason) ->
                    warnOnce(
                            "could not reroute guest traffic (will retry)",
                            String.valueOf(reason.getMessage()));
            // It comes again.
            case Poll _, RequestUplink _, UplinkReleased _, TunnelOpened _, UplinkRefused _ -> {}
        }
        return this;
    }

    /** What comes each second is told once. */
    private void warnOnce(String subject, String reason) {
        if (!reason.equals(lastWarnings.put(subject, reason))) {
            getContext().getLog().warn("{}: {}", subject, reason);
        }
    }

    private boolean isLocal(ServerName server) {
        return server.equals(dependencies.self());
    }

    /** What an earlier process began goes on: the guests do not notice that it has ended. */
    private void onRecoveryFinished(List<UplinkFailover> existingFailovers, Optional<Throwable> failure) {
        if (failure.isPresent()) {
            getContext()
                    .getLog()
                    .error("could not check for active uplink failovers; retrying", failure.get());
            getContext().scheduleOnce(dependencies.pollInterval(), getContext().getSelf(), new Recover());
            return;
        }
        var recoveredLoans = new HashMap<UplinkFailover, Integer>();
        for (var failover : existingFailovers) {
            getContext().getLog().info("found {}", failover);
            if (isLocal(failover.from())) {
                stateByBridge.put(failover.bridge(), new UplinkFailoverState.Rerouted(failover, 0, 0));
            } else {
                recoveredLoans.put(failover, 0);
            }
        }
        loans = new UplinkFailoverLoans(recoveredLoans);
        recovered = true;
        pollBridges(false);
    }

    /** Also at bridges that are gone: what was done for them is undone. */
    private void pollBridges(boolean periodic) {
        var bridges = new TreeSet<>(dependencies.uplinks().bridges());
        bridges.addAll(stateByBridge.keySet());
        loans.pollsSinceRenewal().keySet().forEach(failover -> bridges.add(failover.bridge()));
        bridges.forEach(bridge -> onUplinkPolled(dependencies.uplinks().inspect(bridge), periodic));
    }

    private void onUplinkPolled(Uplink uplink, boolean periodic) {
        if (uplink.hasGuests()) {
            // Before it is needed: who reads it can still mend it.
            uplink.failoverBlocker()
                    .or(() ->
                            uplink.health() == Health.UNKNOWN
                                    ? Optional.of(uplink.reason())
                                    : Optional.empty())
                    .ifPresent(reason ->
                            warnOnce(
                                    "uplink failover is unavailable for guests on %s"
                                            .formatted(uplink.bridge()),
                                    reason));
        }
        decide(
                uplink.bridge(),
                new UplinkFailoverInput.UplinkPolled(
                        uplink,
                        dependencies.self(),
                        // Nobody is asked while it is well.
                        uplink.health() == Health.HEALTHY ? List.of() : dependencies.candidates().get(),
                        random.nextInt(1, TUNNEL_ID_LIMIT),
                        periodic));
        applyLoanTransition(loans.onPoll(uplink, periodic));
    }

    private void decide(String bridge, UplinkFailoverInput input) {
        var state = stateByBridge.getOrDefault(bridge, new UplinkFailoverState.Direct());
        var transition = UplinkFailoverStateMachine.decide(state, input, dependencies.requiredHealthyPolls());
        if (transition.state().getClass() != state.getClass()) {
            getContext().getLog().info("guests on {}: {} -> {}", bridge, state, transition.state());
        }
        stateByBridge.put(bridge, transition.state());
        transition.commands().forEach(this::execute);
    }

    private void applyLoanTransition(Transition<UplinkFailoverLoans, UplinkFailoverCommand> transition) {
        loans = transition.state();
        transition.commands().forEach(this::execute);
    }

    private void execute(UplinkFailoverCommand command) {
        switch (command) {
            case UplinkFailoverCommand.RequestUplink(var failover, var requireGateway) ->
                    dependencies.sendToPeer().accept(failover.through(), new RequestUplink(failover, requireGateway));
            case UplinkFailoverCommand.ReleaseUplink(var failover) ->
                    dependencies.sendToPeer().accept(failover.through(), new UplinkReleased(failover));
            case UplinkFailoverCommand.Refuse(var failover, var reason) ->
                    dependencies.sendToPeer().accept(failover.from(), new UplinkRefused(failover, reason));
            case UplinkFailoverCommand.Prepare(var failover) -> reportIfFails(dependencies.uplinks().prepare(failover));
            case UplinkFailoverCommand.RerouteGuests(var failover) -> reportIfFails(dependencies.uplinks().rerouteGuests(failover));
            case UplinkFailoverCommand.RestoreGuestRoute(var bridge) ->
                    reportIfFails(dependencies.uplinks().restoreGuestRoute(bridge));
            case UplinkFailoverCommand.EndLoan(var failover) -> reportIfFails(dependencies.uplinks().endLoan(failover));
            case UplinkFailoverCommand.Lend(var failover) ->
                    reportIfFails(
                            dependencies.uplinks()
                                    .lend(failover)
                                    .thenRun(() ->
                                            dependencies.sendToPeer()
                                                    .accept(failover.from(), new TunnelOpened(failover))));
        }
    }

    private void reportIfFails(CompletionStage<Void> operation) {
        var self = getContext().getSelf();
        operation.whenComplete((_, failure) -> {
            if (failure != null) {
                self.tell(new OperationFailed(failure));
            }
        });
    }
}
