package dev.belay.server;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Turn;
import dev.belay.decision.server.Detour;
import dev.belay.decision.server.DetourCommand;
import dev.belay.decision.server.DetourInput;
import dev.belay.decision.server.DetourLife;
import dev.belay.decision.server.DetourLoans;
import dev.belay.decision.server.DetourState;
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
public final class DetourActor extends AbstractBehavior<DetourActor.Message> {
    /** Child of the guardian, so that any node can address it without a registry. */
    public static final String ACTOR_NAME = "detours";

    /** The kernel's numbers of such tunnels have 24 bits. */
    private static final int NUMBERS = 1 << 24;

    public sealed interface Message {}

    /**
     * From another server, each second: may its guests go through here?
     *
     * @param ifHeard only if the gateway is heard here
     */
    public record Ask(Detour detour, boolean ifHeard) implements Message {}

    /** From the server that was asked: its end is open. */
    public record Opened(Detour detour) implements Message {}

    /** From the server that was asked: not, or not any more. */
    public record Refused(Detour detour, String why) implements Message {}

    /** From the server that asked. */
    public record GivenBack(Detour detour) implements Message {}

    private record Found(List<Detour> left, Optional<Throwable> failure) implements Message {}

    private record Find() implements Message {}

    private record Look(boolean regular) implements Message {}

    private record Failed(Throwable why) implements Message {}

    /**
     * @param others servers that may help with this one's guests, the best first
     * @param peers sends to this actor of another server, best effort
     * @param pause between two looks
     * @param good so many looks an uplink must have been well until it is trusted again
     */
    public record Parts(
            ServerName self,
            Uplinks uplinks,
            Supplier<List<ServerName>> others,
            BiConsumer<ServerName, Message> peers,
            Duration pause,
            int good) {}

    private final Parts parts;
    private final SecureRandom random = new SecureRandom();
    private final Map<String, DetourState> ways = new HashMap<>();

    /** In the log, by what it is about. */
    private final Map<String, String> told = new HashMap<>();

    private DetourLoans loans = new DetourLoans(Map.of());

    /** Until it is known what an earlier process left, nothing is decided. */
    private boolean found;

    public static Behavior<Message> create(Parts parts) {
        return Behaviors.setup(
                context -> Behaviors.withTimers(timers -> new DetourActor(context, timers, parts)));
    }

    private DetourActor(
            ActorContext<Message> context, TimerScheduler<Message> timers, Parts parts) {
        super(context);
        context.setLoggerName(DetourActor.class);
        this.parts = parts;
        var self = context.getSelf();
        parts.uplinks().onNews(() -> self.tell(new Look(false)));
        find();
        timers.startTimerWithFixedDelay(new Look(true), parts.pause());
    }

    private void find() {
        getContext()
                .pipeToSelf(
                        parts.uplinks().left(),
                        (left, failure) ->
                                new Found(
                                        left == null ? List.of() : left,
                                        Optional.ofNullable(failure)));
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Find() -> find();
            case Found(var left, var failure) -> found(left, failure);
            case Look(var regular) when found -> look(regular);
            case Ask(var detour, var ifHeard) when found && isHere(detour.through()) ->
                    lend(loans.asked(detour, ifHeard, parts.uplinks().look(detour.bridge())));
            case GivenBack(var detour) when found -> lend(loans.givenBack(detour));
            case Opened(var detour) when found && isHere(detour.from()) ->
                    decide(detour.bridge(), new DetourInput.Opened(detour));
            case Refused(var detour, var why) when found && isHere(detour.from()) -> {
                tell(detour.through() + " refused uplink failover for " + detour.bridge(), why);
                decide(detour.bridge(), new DetourInput.Refused(detour));
                look(parts.uplinks().look(detour.bridge()), false);
            }
            case Failed(var why) ->
                    tell(
                            "could not reroute guest traffic (will retry)",
                            String.valueOf(why.getMessage()));
            // It comes again.
            case Look _, Ask _, GivenBack _, Opened _, Refused _ -> {}
        }
        return this;
    }

    /** What comes each second is told once. */
    private void tell(String what, String why) {
        if (!why.equals(told.put(what, why))) {
            getContext().getLog().warn("{}: {}", what, why);
        }
    }

    private boolean isHere(ServerName server) {
        return server.equals(parts.self());
    }

    /** What an earlier process began goes on: the guests do not notice that it has ended. */
    private void found(List<Detour> left, Optional<Throwable> failure) {
        if (failure.isPresent()) {
            getContext()
                    .getLog()
                    .error("could not check for active uplink failovers; retrying", failure.get());
            getContext().scheduleOnce(parts.pause(), getContext().getSelf(), new Find());
            return;
        }
        var lent = new HashMap<Detour, Integer>();
        for (var detour : left) {
            getContext().getLog().info("found {}", detour);
            if (isHere(detour.from())) {
                ways.put(detour.bridge(), new DetourState.Around(detour, 0, 0));
            } else {
                lent.put(detour, 0);
            }
        }
        loans = new DetourLoans(lent);
        found = true;
        look(false);
    }

    /** Also at bridges that are gone: what was done for them is undone. */
    private void look(boolean regular) {
        var bridges = new TreeSet<>(parts.uplinks().bridges());
        bridges.addAll(ways.keySet());
        loans.silent().keySet().forEach(detour -> bridges.add(detour.bridge()));
        bridges.forEach(bridge -> look(parts.uplinks().look(bridge), regular));
    }

    private void look(Uplink uplink, boolean regular) {
        if (uplink.used()) {
            // Before it is needed: who reads it can still mend it.
            uplink.obstacle()
                    .or(() ->
                            uplink.health() == Health.UNKNOWN
                                    ? Optional.of(uplink.why())
                                    : Optional.empty())
                    .ifPresent(why ->
                            tell(
                                    "uplink failover is unavailable for guests on %s"
                                            .formatted(uplink.bridge()),
                                    why));
        }
        decide(
                uplink.bridge(),
                new DetourInput.Looked(
                        uplink,
                        parts.self(),
                        // Nobody is asked while it is well.
                        uplink.health() == Health.HEALTHY ? List.of() : parts.others().get(),
                        random.nextInt(1, NUMBERS),
                        regular));
        lend(loans.looked(uplink, regular));
    }

    private void decide(String bridge, DetourInput input) {
        var state = ways.getOrDefault(bridge, new DetourState.Straight());
        var turn = DetourLife.decide(state, input, parts.good());
        if (turn.state().getClass() != state.getClass()) {
            getContext().getLog().info("guests on {}: {} -> {}", bridge, state, turn.state());
        }
        ways.put(bridge, turn.state());
        turn.commands().forEach(this::carryOut);
    }

    private void lend(Turn<DetourLoans, DetourCommand> turn) {
        loans = turn.state();
        turn.commands().forEach(this::carryOut);
    }

    private void carryOut(DetourCommand command) {
        switch (command) {
            case DetourCommand.Ask(var detour, var ifHeard) ->
                    parts.peers().accept(detour.through(), new Ask(detour, ifHeard));
            case DetourCommand.GiveBack(var detour) ->
                    parts.peers().accept(detour.through(), new GivenBack(detour));
            case DetourCommand.Refuse(var detour, var why) ->
                    parts.peers().accept(detour.from(), new Refused(detour, why));
            case DetourCommand.Prepare(var detour) -> tellFailure(parts.uplinks().prepare(detour));
            case DetourCommand.Lead(var detour) -> tellFailure(parts.uplinks().lead(detour));
            case DetourCommand.LeadBack(var bridge) ->
                    tellFailure(parts.uplinks().leadBack(bridge));
            case DetourCommand.EndLoan(var detour) -> tellFailure(parts.uplinks().endLoan(detour));
            case DetourCommand.Lend(var detour) ->
                    tellFailure(
                            parts.uplinks()
                                    .lend(detour)
                                    .thenRun(() ->
                                            parts.peers()
                                                    .accept(detour.from(), new Opened(detour))));
        }
    }

    private void tellFailure(CompletionStage<Void> done) {
        var self = getContext().getSelf();
        done.whenComplete((_, failure) -> {
            if (failure != null) {
                self.tell(new Failed(failure));
            }
        });
    }
}
