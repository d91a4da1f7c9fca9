package dev.belay.vm;

import dev.belay.decision.Decision;
import dev.belay.decision.Failover;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Asked;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.life.VmPending;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.entity.DecidingEntity;
import dev.belay.entity.Reply;
import dev.belay.model.LeaseTerms;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;
import org.apache.pekko.persistence.typed.javadsl.Effect;

/** Runs {@link VmLife} for one VM. One per VM in the cluster, on its arbiter. */
public final class VmEntity
        extends DecidingEntity<VmEntity.Message, VmInput, VmEvent, VmState, VmAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "vm");

    /** How often unanswered actions are repeated and the surroundings looked at. */
    private static final Duration TICK = Duration.ofSeconds(1);

    public sealed interface Message {}

    /** A user's request; the sender waits for the outcome. */
    public record Request(VmInput.Request input, ActorRef<Reply<VmState>> replyTo)
            implements Message {}

    /** The same, with who made it. */
    public record Signed(Asked by, Request request) implements Message {}

    /** News from a server or its entity; nobody waits. */
    public record News(VmInput input) implements Message {}

    public record Show(ActorRef<Shown> replyTo) implements Message {}

    /** Has the entity begin, if it does not live. The message itself asks for nothing. */
    public record Awake() implements Message {}

    /** An input that the entity sends to itself when a time is over. */
    record Wake(VmInput input) implements Message {}

    public record Shown(VmState state) {}

    /**
     * A user who waits for the outcome of a switchover. Nothing is stored of it before it is
     * decided: when this instance ends, the user hears nothing, and has to look.
     */
    private record WaitingUser(VmState.Lockstep pair, ActorRef<Reply<VmState>> replyTo) {
        boolean isOver(VmState state) {
            return !(state instanceof VmState.Lockstep now
                    && now.primary().equals(pair.primary())
                    && now.secondary().equals(pair.secondary()));
        }

        Reply<VmState> outcome(VmState state) {
            return state instanceof VmState.GoingSolo solo && solo.winner().equals(pair.secondary())
                    ? new Reply.Done<>(state)
                    : stays("the two servers are no longer in lockstep");
        }

        Reply<VmState> stays(String why) {
            return new Reply.Refused<>(
                    Decision.Reason.CONFLICT,
                    "VM '%s' was not switched over to server %s: %s"
                            .formatted(pair.secondary().vm(), pair.secondary().server(), why));
        }
    }

    /**
     * @param shard asked to end this entity when there is nothing to decide for now; the next
     *     message begins it anew
     */
    public static Behavior<Message> create(
            VmName name,
            VmSurroundings surroundings,
            ActorRef<ClusterSharding.ShardCommand> shard) {
        return supervised(shell -> new VmEntity(shell, name, surroundings, shard));
    }

    private final ActorContext<Message> context;
    private final TimerScheduler<Message> timers;
    private final VmName name;
    private final VmSurroundings surroundings;
    private final ActorRef<ClusterSharding.ShardCommand> shard;
    private final List<WaitingUser> asked = new ArrayList<>();

    /**
     * Who asked for the switchover that comes next: nothing is stored until the other half has it.
     */
    private Optional<Asked> switcher = Optional.empty();

    private List<Failover.Step> measured = List.of();

    /** Whether anything but a tick has come since the last tick. */
    private boolean heard = true;

    /**
     * State and view in which the last tick found nothing to do. While both are the same, the next
     * one is skipped.
     */
    private Optional<Seen> idleSince = Optional.empty();

    /**
     * State and view are compared by identity, as they stay the same objects for as long as nothing
     * changes.
     */
    private record Seen(VmState state, ClusterView view) {
        boolean isStill(VmState now, ClusterView around) {
            return state == now && view == around;
        }
    }

    private VmEntity(
            Shell<Message> shell,
            VmName name,
            VmSurroundings surroundings,
            ActorRef<ClusterSharding.ShardCommand> shard) {
        super(shell, "vm", name.value());
        this.context = shell.context();
        this.timers = shell.timers();
        this.name = name;
        this.surroundings = surroundings;
        this.shard = shard;
    }

    @Override
    public VmState emptyState() {
        return VmHistory.NEW;
    }

    @Override
    protected VmState apply(VmState state, VmEvent event) {
        return VmHistory.apply(state, event);
    }

    @Override
    protected List<VmAction> pending(VmState state) {
        return VmPending.pending(state, surroundings::view);
    }

    @Override
    protected Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        var view = surroundings.view();
        var now = new Context(Instant.now(), surroundings.self().value(), view, measured);
        var decision = VmLife.decide(state, now, input);
        if (input instanceof VmInput.Tick) {
            idleSince = isNothing(decision) ? Optional.of(new Seen(state, view)) : Optional.empty();
        }
        return decision;
    }

    private static boolean isNothing(Decision<VmEvent, VmAction> decision) {
        return !(decision instanceof Decision.Accepted<VmEvent, VmAction>(var events, var actions))
                || (events.isEmpty() && actions.isEmpty());
    }

    /**
     * Notes when the order that ends a failover was sent. The report has it once the answer came.
     */
    @Override
    protected void sent(List<VmAction> actions, Duration took) {
        for (var action : actions) {
            if (action instanceof VmAction.Order order
                    && (order instanceof VmAction.GoSolo
                            || order instanceof VmAction.StartReplica)) {
                measured =
                        List.of(
                                new Failover.Step(
                                        Instant.now(),
                                        surroundings.self().value(),
                                        "committed the decision and notified "
                                                + order.right().server(),
                                        Math.round(took.toNanos() / 1e6)));
            }
        }
    }

    @Override
    protected void recovered(VmState state) {
        surroundings.decides(name, true);
        timers.startTimerWithFixedDelay(new Wake(new VmInput.Tick()), TICK);
    }

    @Override
    protected void stopping() {
        surroundings.decides(name, false);
    }

    @Override
    protected Effect<Object, VmState> onMessage(VmState state, Message message) {
        if (message instanceof Wake(VmInput.Tick tick)) {
            return tick(state, tick);
        }
        heard = true;
        return switch (message) {
            case Request(VmInput.Switchover input, var replyTo)
                    when state instanceof VmState.Lockstep pair ->
                    run(
                            state,
                            input,
                            answer -> {
                                if (answer instanceof Reply.Done<VmState>(var after)) {
                                    asked.add(new WaitingUser(pair, replyTo));
                                    stored(after);
                                } else {
                                    replyTo.tell(answer);
                                }
                            });
            case Request(var input, var replyTo) -> run(state, input, replyTo::tell);
            case Signed(var by, var request) -> {
                if (request.input() instanceof VmInput.Switchover) {
                    switcher = Optional.of(by);
                }
                yield onBehalfOf(Optional.of(by), () -> onMessage(state, request));
            }
            case News(VmInput.HandOver input) -> handOver(state, input);
            case Wake(VmInput.HandOver input) -> handOver(state, input);
            case News(var input) -> run(state, input);
            case Wake(var input) -> run(state, input);
            case Awake() -> Effect().none();
            case Show(var replyTo) -> Effect().none().thenRun(() -> replyTo.tell(new Shown(state)));
        };
    }

    /** Repeats what was not answered, and looks around if something there has changed. */
    private Effect<Object, VmState> tick(VmState state, VmInput.Tick tick) {
        replayIfBehind(surroundings.newest(persistenceId().id()));
        boolean isIdle = !heard;
        heard = false;
        if (VmPending.isAtRest(state)) {
            if (isIdle) {
                shard.tell(new ClusterSharding.Passivate<>(context.getSelf()));
            }
            return Effect().none();
        }
        carryOutPending(state);
        return idleSince.filter(seen -> seen.isStill(state, surroundings.view())).isPresent()
                ? Effect().none()
                : run(state, tick);
    }

    /** Users who still wait after this input are told that there was no switchover. */
    private Effect<Object, VmState> handOver(VmState state, VmInput.HandOver input) {
        var by = switcher.filter(_ -> input.asked());
        if (input.asked()) {
            switcher = Optional.empty();
        }
        return onBehalfOf(
                by,
                () ->
                        run(
                                state,
                                input,
                                _ ->
                                        answer(
                                                one ->
                                                        input.asked()
                                                                && one.pair()
                                                                        .primary()
                                                                        .equals(input.primary()),
                                                one ->
                                                        one.stays(
                                                                "that server is no longer reachable"))));
    }

    @Override
    protected void stored(VmState state) {
        answer(one -> one.isOver(state), one -> one.outcome(state));
    }

    private void answer(Predicate<WaitingUser> whom, Function<WaitingUser, Reply<VmState>> reply) {
        asked.removeIf(one -> {
            var isMeant = whom.test(one);
            if (isMeant) {
                one.replyTo().tell(reply.apply(one));
            }
            return isMeant;
        });
    }

    @Override
    protected void carryOut(VmAction action) {
        switch (action) {
            case VmAction.WakeAfter(var pause, var epoch) ->
                    once(action, pause, new Wake(new VmInput.BackOffOver(epoch)));
            case VmAction.OutliveAfter(var partner) ->
                    once(
                            action,
                            LeaseTerms.outliveWait(surroundings.longestLeaseWait()),
                            new Wake(new VmInput.Outlived(partner)));
            case VmAction.SettleAfter(var run, var epoch) ->
                    once(action, run, new Wake(new VmInput.Settled(epoch)));
            case VmAction.OverdueAfter(var limit, var secondary) ->
                    once(action, limit, new Wake(new VmInput.RaiseOverdue(secondary)));
            case VmAction.HandOverAfter(var limit, var primary, var secondary, var asked) ->
                    once(action, limit, new Wake(new VmInput.HandOver(primary, secondary, asked)));
            case VmAction.InsistAfter(var patience, var epoch) ->
                    once(action, patience, new Wake(new VmInput.Insist(epoch)));
            case VmAction.Reserve _, VmAction.Release _, VmAction.AskStanding _, VmAction.Order _ ->
                    surroundings.carryOut(name, action);
        }
    }

    @Override
    protected boolean isRoutine(VmInput input) {
        return input instanceof VmInput.Tick;
    }

    /** Leaves out specs and reports, which are long. */
    @Override
    protected String brief(Object value) {
        return switch (value) {
            case VmState state -> Explanation.name(state);
            case VmInput.Create _,
                    VmInput.CreateWithDisks _,
                    VmInput.Change _,
                    VmEvent.VmCreated _,
                    VmEvent.SpecChanged _,
                    VmEvent.FailoverAdvanced _,
                    VmEvent.FailoverEnded _ ->
                    WireNames.of(value.getClass());
            default -> value.toString();
        };
    }
}
