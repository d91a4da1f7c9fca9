package dev.belay.server;

import dev.belay.cluster.Membership;
import dev.belay.decision.Decision;
import dev.belay.decision.access.Asked;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerHistory;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerLife;
import dev.belay.decision.server.ServerState;
import dev.belay.entity.DecidingEntity;
import dev.belay.entity.Reply;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/**
 * Runs {@link ServerLife} for one server. One per server in the cluster, on its arbiter. A new
 * process waits everything out afresh (safety.md 13).
 */
public final class ServerEntity
        extends DecidingEntity<
                ServerEntity.Message, ServerInput, ServerEvent, ServerState, ServerAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "server");

    public sealed interface Message {}

    /**
     * From the server's node.
     *
     * @param address where the node says that it is; a second node of the same name is somewhere
     *     else
     * @param change the terms of its leases shall be the cluster's
     */
    public record Join(ServerInput.Join input, String address, boolean change) implements Message {}

    /** From a VM's entity. */
    public record News(ServerInput input) implements Message {}

    /** An operator's request; the sender waits for the outcome. */
    public record Request(ServerInput.Request input, ActorRef<Reply<ServerState>> replyTo)
            implements Message {}

    /** The same, with who made it. */
    public record Signed(Asked by, Request request) implements Message {}

    /** Internal: whatever VMs wanted in the meantime is there. */
    private record Wished() implements Message {}

    /** Internal. {@code incarnation}: the one that was known when it was seen or missed. */
    record Seen(Membership.News news, Incarnation incarnation) implements Message {}

    record Told(ServerInput input) implements Message {}

    /**
     * A lease has been waited out.
     *
     * @param looks how often the last news of its server was too old by then
     */
    record Waited(ServerAction.AwaitLease lease, String how, int looks) implements Message {}

    /** What the cluster's terms are, now that the node has said its own. */
    record Agreed(Join join, LeaseTerms cluster) implements Message {}

    /** The node asks again. */
    record NotAgreed(Throwable why) implements Message {}

    /** A call of the fence agent that has not ended. */
    private record Call(Incarnation incarnation, CompletableFuture<FenceAgent.Result> result) {}

    /** Membership tells several times a second of whom it misses. */
    private static final long LATELY = Duration.ofMillis(500).toNanos();

    private static final long WISHED_FOR_LONG = Duration.ofSeconds(1).toNanos();

    private static final Duration LOOK_AGAIN = Duration.ofMillis(200);
    private static final int MOST_LOOKS = 2;

    /**
     * What was missed last.
     *
     * @param at on System.nanoTime
     */
    private record Miss(Membership.Lost lost, Incarnation incarnation, long at) {}

    public static Behavior<Message> create(ServerName name, ServerSurroundings surroundings) {
        return supervised(shell -> new ServerEntity(shell, name, surroundings));
    }

    private final ActorContext<Message> context;
    private final ServerName name;
    private final ServerSurroundings surroundings;
    private Incarnation newest = Incarnation.NONE;
    private Optional<Call> call = Optional.empty();
    private Optional<Miss> miss = Optional.empty();

    /** In their order. */
    private final List<ServerInput> wishes = new ArrayList<>();

    /** When {@link Wished} was sent last, on System.nanoTime. */
    private long wishedAt;

    private ServerEntity(Shell<Message> shell, ServerName name, ServerSurroundings surroundings) {
        super(shell, "server", name.value());
        this.context = shell.context();
        this.name = name;
        this.surroundings = surroundings;
    }

    @Override
    public ServerState emptyState() {
        return ServerHistory.NEW;
    }

    @Override
    protected ServerState apply(ServerState state, ServerEvent event) {
        return ServerHistory.apply(state, event);
    }

    @Override
    protected List<ServerAction> pending(ServerState state) {
        return ServerLife.pending(state);
    }

    @Override
    protected Decision<ServerEvent, ServerAction> decide(ServerState state, ServerInput input) {
        return ServerLife.decide(name, state, Instant.now(), input);
    }

    /** What is missed while an admission is being stored was missed of the one before. */
    @Override
    protected void stored(ServerState state) {
        newest =
                state instanceof ServerState.Known known
                        ? known.server().incarnation()
                        : Incarnation.NONE;
    }

    @Override
    protected void recovered(ServerState state) {
        surroundings.watch(
                name,
                context.messageAdapter(Membership.News.class, news -> new Seen(news, newest)));
    }

    @Override
    protected Effect<Object, ServerState> onMessage(ServerState state, Message message) {
        return switch (message) {
            case Join join -> {
                replayIfBehind(surroundings.newest(persistenceId().id()));
                var expected = surroundings.address(name);
                var address = join.address();
                if (!expected.equals(address)) {
                    context.getLog()
                            .error(
                                    "node at {} not admitted: it uses the name {}, but {} is at {}. Give it a unique name.",
                                    address,
                                    name,
                                    name,
                                    expected);
                    yield Effect().none();
                }
                var terms =
                        surroundings
                                .agree(join.input().terms(), join.change())
                                .toCompletableFuture();
                if (terms.state() == Future.State.SUCCESS) {
                    yield agreed(state, join, terms.resultNow());
                }
                context.pipeToSelf(
                        terms,
                        (cluster, failure) ->
                                cluster != null
                                        ? new Agreed(join, cluster)
                                        : new NotAgreed(failure));
                yield Effect().none();
            }
            case Agreed(var join, var cluster) -> agreed(state, join, cluster);
            case NotAgreed(var why) -> {
                context.getLog()
                        .warn("cluster lease settings are not known yet: {}", why.toString());
                yield Effect().none();
            }
            case News(ServerInput.VmWish wish) -> {
                long now = System.nanoTime();
                // One for all that are on their way, unless it was lost.
                if (wishes.isEmpty() || now - wishedAt > WISHED_FOR_LONG) {
                    wishedAt = now;
                    context.getSelf().tell(new Wished());
                }
                wishes.add(wish);
                yield Effect().none();
            }
            case News(var input) -> run(state, input);
            case Wished _ when wishes.isEmpty() -> Effect().none();
            case Wished _ -> {
                var all = List.copyOf(wishes);
                wishes.clear();
                yield runAll(state, all);
            }
            case Told(var input) -> run(state, input);
            case Request(var input, var replyTo) -> run(state, seenFromHere(input), replyTo::tell);
            case Signed(var by, var request) ->
                    onBehalfOf(Optional.of(by), () -> onMessage(state, request));
            case Seen(Membership.Lost lost, var incarnation) -> {
                miss = Optional.of(new Miss(lost, incarnation, System.nanoTime()));
                yield run(state, missed(lost, incarnation));
            }
            case Seen(Membership.Heard heard, var incarnation) -> {
                miss = Optional.empty();
                yield run(state, new ServerInput.Heard(heard.incarnation().orElse(incarnation)));
            }
            case Waited waited -> waited(state, waited);
        };
    }

    /** A node that stood still for a moment hears of the time first, and then who is missed. */
    private Effect<Object, ServerState> waited(ServerState state, Waited waited) {
        var now = miss.filter(last -> System.nanoTime() - last.at() < LATELY);
        if (miss.isPresent() && now.isEmpty() && waited.looks() < MOST_LOOKS) {
            context.scheduleOnce(
                    LOOK_AGAIN,
                    context.getSelf(),
                    new Waited(waited.lease(), waited.how(), waited.looks() + 1));
            return Effect().none();
        }
        return run(
                state,
                new ServerInput.LeaseWaited(
                        waited.lease().incarnation(),
                        waited.lease().doubt(),
                        waited.how(),
                        now.map(last -> missed(last.lost(), last.incarnation()))));
    }

    private ServerInput.Lost missed(Membership.Lost lost, Incarnation incarnation) {
        return new ServerInput.Lost(
                incarnation,
                lost.evidence(),
                lost.vanished(),
                lost.before(),
                surroundings.isArmed(),
                surroundings.isFencingInVain(name),
                haste(lost),
                // Each doubt is an event, so no two begin after the same one.
                lastSequenceNumber(context) + 1);
    }

    private ServerInput.Haste haste(Membership.Lost lost) {
        boolean isLong =
                surroundings.fenceAgent().handles(name)
                        && surroundings
                                .fenceAfterSilence()
                                .filter(limit -> lost.silentFor().compareTo(limit) >= 0)
                                .isPresent();
        if (lost.dead() || isLong) {
            return ServerInput.Haste.AT_ONCE;
        }
        return surroundings.holdsHalves(name)
                ? ServerInput.Haste.WAITED_OUT_AND_SWITCHED_OFF
                : ServerInput.Haste.WAITED_OUT;
    }

    private Effect<Object, ServerState> agreed(ServerState state, Join join, LeaseTerms cluster) {
        var refusal = ClusterLife.refusal(cluster, join.input().terms());
        refusal.ifPresent(why -> {
            context.getLog().warn("{} was not admitted: {}", name, why);
            surroundings.refuse(name, why);
        });
        return refusal.isPresent() ? Effect().none() : run(state, join.input());
    }

    private ServerInput.Request seenFromHere(ServerInput.Request request) {
        return switch (request) {
            case ServerInput.ConfirmOff(var incarnation, var answers) ->
                    new ServerInput.ConfirmOff(incarnation, answers || surroundings.answers(name));
            case ServerInput.EndQuarantine end -> end;
            case ServerInput.Maintain wish -> wish;
        };
    }

    @Override
    protected void carryOut(ServerAction action) {
        switch (action) {
            case ServerAction.AwaitLease await -> {
                var wait = await.length().orElseGet(surroundings::longestLeaseWait);
                var why =
                        "lease expired during the preceding %d ms wait%s"
                                .formatted(
                                        wait.toMillis(),
                                        // Had it, nobody would listen any more.
                                        await.doubt() == ServerAction.AwaitLease.FENCED
                                                        && surroundings.fenceAgent().handles(name)
                                                ? " before any fence agent confirmed"
                                                : "");
                once(action, wait, new Waited(await, why, 0));
            }
            case ServerAction.AgeLoss(var number) ->
                    once(action, Losses.WINDOW, new Told(new ServerInput.LossAged(number)));
            case ServerAction.CoolDown(var incarnation) ->
                    once(
                            action,
                            surroundings.coolDown(),
                            new Told(new ServerInput.CooledDown(incarnation)));
            case ServerAction.CallFenceAgent(var server, var incarnation) ->
                    callFenceAgent(server, incarnation);
            case ServerAction.CallOffFenceAgent _ -> callOff();
            case ServerAction.Welcome _, ServerAction.TellClean _, ServerAction.TellVm _ ->
                    surroundings.carryOut(action);
        }
    }

    /** Nobody would hear its answer, and the server may be back by the time that it acts. */
    @Override
    protected void stopping() {
        callOff();
    }

    private void callOff() {
        call.ifPresent(c -> c.result().cancel(true));
    }

    private void callFenceAgent(ServerName server, Incarnation incarnation) {
        boolean called = call.filter(c -> c.incarnation().equals(incarnation)).isPresent();
        if (called || !surroundings.fenceAgent().handles(server)) {
            return;
        }
        var result = surroundings.fenceAgent().off(server);
        call = Optional.of(new Call(incarnation, result));
        context.pipeToSelf(
                result,
                (answer, failure) ->
                        new Told(
                                answer != null
                                        ? new ServerInput.AgentAnswered(
                                                incarnation, answer.off(), answer.detail())
                                        : new ServerInput.AgentAnswered(
                                                incarnation, false, String.valueOf(failure))));
    }
}
