package dev.belay.server;

import dev.belay.cluster.LeaseKeeper;
import dev.belay.decision.Turn;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.server.IncarnationCommand;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.IncarnationLife;
import dev.belay.decision.server.IncarnationState;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.StartQueue;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.replica.FloorFiles;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.HypervisorNews;
import dev.belay.replica.PairHeartbeats;
import dev.belay.replica.ReplicaActor;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import dev.belay.replica.StopMode;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * This machine as a server: asks {@link IncarnationLife} how to hold its incarnation, keeps its
 * lease, and passes orders to its replicas. One per node with role server, at a well-known path.
 * After a crash of the process it adopts what runs; when the journal has fenced it, it kills
 * everything, says so and asks for the next incarnation.
 */
public final class ServerNode extends AbstractBehavior<ServerNode.Message> {
    /** Child of the guardian, so that any node can address it without a registry. */
    public static final String ACTOR_NAME = "server";

    private static final Duration ASK_AGAIN = Duration.ofSeconds(1);

    public sealed interface Message {}

    /** From a VM's entity. */
    public record Order(VmAction.Order order) implements Message {}

    /** From this server's entity. */
    public record Welcome(ServerState.Server admitted) implements Message {}

    public record MustClean(Incarnation upTo, boolean fenced) implements Message {}

    /** From this server's entity: it is not admitted as it is. */
    public record Refused(String why) implements Message {}

    /** What people ask about this server. {@link ServerDesk} answers. */
    public non-sealed interface Question extends Message {
        void answer(ServerDesk.Facts facts);
    }

    /** From another server, for this one's {@link PairHeartbeats}. */
    public non-sealed interface Mail extends Message {
        PairHeartbeats.Message content();
    }

    /** Which place in the queue has each VM that waits to be started? From this node only. */
    record AskPlaces(ActorRef<Places> replyTo) implements Message {}

    record Places(Map<VmName, Integer> byVm) {}

    /** The system is being shut down, and what could move has left. */
    public record Leave() implements Message {}

    /** Every guest has powered off, or could not be asked to. */
    record AllShutDown() implements Message {}

    record AskAgain() implements Message {}

    /** A start has ended: the VM runs, or could not be started. */
    record StartEnded(RunRight right) implements Message {}

    record Adopted(List<ReplicaStatus> found, Optional<Throwable> failure) implements Message {}

    record Cleaned(Optional<Throwable> failure) implements Message {}

    record Happened(ReplicaInput news) implements Message {}

    record LeaseRefused(Incarnation incarnation) implements Message {}

    /**
     * What the node is made of.
     *
     * @param found what {@link dev.belay.replica.Replicas#adopt} found when the process came up
     * @param join sends to this server's entity
     * @param farewell tells the server's entity that this incarnation has ended, as the system
     *     shuts down
     * @param entities sends to a VM's entity
     * @param pairs makes the actor by which halves here and on other servers hear each other; it
     *     tells of those that are lost
     * @param health how the server's parts are
     * @param memoryMiB for guests
     * @param startsAtOnce how many guests start at a time
     * @param terms of the leases that {@code lease} asks for
     * @param leaving the system is being shut down already: this process takes no VMs
     */
    public record Parts(
            Hypervisor hypervisor,
            CompletionStage<List<ReplicaStatus>> found,
            LeaseKeeper lease,
            IncarnationFile file,
            FloorFiles floors,
            String bootId,
            int memoryMiB,
            int startsAtOnce,
            LeaseTerms terms,
            Consumer<ServerInput.Join> join,
            Consumer<Incarnation> farewell,
            BiConsumer<VmName, VmInput> entities,
            Function<Consumer<ReplicaEvent>, Behavior<PairHeartbeats.Message>> pairs,
            Behavior<ServerHealth.Message> health,
            boolean leaving) {}

    private final Parts parts;
    private final Supplier<Duration> clock;
    private final Map<VmName, ActorRef<ReplicaInput>> replicas = new HashMap<>();

    /** News of replicas that were not found yet. */
    private final List<ReplicaInput> early = new ArrayList<>();

    private final ActorRef<PairHeartbeats.Message> heartbeats;

    private final ActorRef<ServerHealth.Message> health;

    private final ActorRef<Question> desk;

    private boolean looking = true;

    /** Guests that end from now on have not failed: their entities hear of their server's end. */
    private volatile boolean leaving;

    private String refusal = "";
    private StartQueue starts;
    private IncarnationState state;

    public static Behavior<Message> create(Parts parts) {
        return create(parts, () -> Duration.ofNanos(System.nanoTime()));
    }

    /**
     * @param clock never jumps; how long VMs' starts take is counted on it
     */
    static Behavior<Message> create(Parts parts, Supplier<Duration> clock) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new ServerNode(context, timers, parts, clock)));
    }

    private ServerNode(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            Parts parts,
            Supplier<Duration> clock) {
        super(context);
        this.clock = clock;
        context.setLoggerName(ServerNode.class);
        this.parts = parts;
        this.starts = StartQueue.of(parts.startsAtOnce());
        var saved = parts.file().read();
        this.state =
                new IncarnationState.Adopting(
                        saved.map(IncarnationFile.Saved::incarnation).orElse(Incarnation.NONE),
                        saved.map(IncarnationFile.Saved::clean).orElse(false),
                        saved.filter(s -> !s.bootId().equals(parts.bootId())).isPresent());
        var self = context.getSelf();
        Consumer<ReplicaEvent> listener =
                event -> self.tell(new Happened(HypervisorNews.happened(event)));
        parts.hypervisor().replicas().observe(listener);
        parts.lease().onFenced(incarnation -> self.tell(new LeaseRefused(incarnation)));
        this.heartbeats = context.spawn(parts.pairs().apply(listener), PairHeartbeats.ACTOR_NAME);
        this.health = context.spawn(parts.health(), "health");
        this.desk = context.spawn(ServerDesk.create(parts.hypervisor().look(), self), "desk");
        if (parts.leaving()) {
            self.tell(new Leave());
        }
        look(parts.found());
        timers.startTimerWithFixedDelay(new AskAgain(), ASK_AGAIN);
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Order(VmAction.StartReplica start) -> passOn(starts.asked(start, now()));
            case Order(VmAction.StopReplica stop) -> {
                passOn(starts.withdrawn(stop.right(), now()));
                passOn(stop);
            }
            case Order(var order) -> passOn(order);
            case StartEnded(var right) -> passOn(starts.over(right, now()));
            case Question question -> desk.tell(question);
            case Mail mail -> heartbeats.tell(mail.content());
            case AskPlaces(var replyTo) -> replyTo.tell(new Places(starts.places()));
            case Welcome(var admitted) -> welcome(admitted);
            case MustClean(var upTo, var fenced) ->
                    decide(new IncarnationInput.MustClean(upTo, fenced));
            case Refused(var why) -> refused(why);
            case AskAgain() -> {
                decide(new IncarnationInput.Tick());
                passOn(starts.look(now()));
                health.tell(new ServerHealth.TellAgain());
            }
            case Leave() -> decide(new IncarnationInput.Leave());
            case AllShutDown() -> decide(new IncarnationInput.AllShutDown());
            case Adopted adoption -> adopted(adoption);
            case Cleaned(var failure) -> cleaned(failure);
            case Happened(var news) -> happened(news);
            case LeaseRefused(var incarnation) ->
                    decide(new IncarnationInput.LeaseRefused(incarnation));
        }
        return this;
    }

    private Duration now() {
        return clock.get();
    }

    /** Hands over the start orders whose turn it is, as if each had just arrived. */
    private void passOn(Turn<StartQueue, VmAction.StartReplica> turn) {
        starts = turn.state();
        turn.commands().forEach(this::passOn);
    }

    private void passOn(VmAction.Order order) {
        if (IncarnationLife.takes(state, order)) {
            tell(new ReplicaInput.Ordered(order));
        }
    }

    /** Returns false if a command failed: the input is then as if it had not come. */
    private boolean decide(IncarnationInput input) {
        var turn = IncarnationLife.decide(state, input);
        try {
            turn.commands().forEach(this::carryOut);
        } catch (RuntimeException e) {
            getContext().getLog().error("{} failed; retrying", input, e);
            return false;
        }
        if (!turn.state().equals(state)) {
            getContext().getLog().info("{} on {} -> {}", input, state, turn.state());
            health.tell(new ServerHealth.Serves(serving(turn.state())));
        }
        state = turn.state();
        return true;
    }

    private static Optional<Incarnation> serving(IncarnationState state) {
        return state instanceof IncarnationState.Serving(var held)
                ? Optional.of(held)
                : Optional.empty();
    }

    private void carryOut(IncarnationCommand command) {
        switch (command) {
            case IncarnationCommand.Keep(var incarnation, var clean) ->
                    parts.file()
                            .write(new IncarnationFile.Saved(parts.bootId(), incarnation, clean));
            case IncarnationCommand.HoldLease(var incarnation) -> parts.lease().hold(incarnation);
            case IncarnationCommand.Join(var holding, var clean) ->
                    parts.join()
                            .accept(
                                    new ServerInput.Join(
                                            parts.bootId(),
                                            parts.memoryMiB(),
                                            holding,
                                            clean,
                                            parts.terms(),
                                            parts.hypervisor().look().qemu()));
            case IncarnationCommand.Adopt() -> {
                if (!looking) {
                    look(parts.hypervisor().replicas().adopt());
                }
            }
            case IncarnationCommand.Clean clean -> clean(clean);
            case IncarnationCommand.ShutDownAll() -> shutDownAll();
            case IncarnationCommand.Farewell(var incarnation) ->
                    parts.farewell().accept(incarnation);
        }
    }

    /**
     * Asks all guests at the same time. A guest that does not power off in time is killed, and what
     * cannot be ended is left to the cleaning that follows.
     */
    private void shutDownAll() {
        leaving = true;
        starts = StartQueue.of(parts.startsAtOnce());
        var all =
                parts.hypervisor().replicas().running().stream()
                        .map(status ->
                                parts.hypervisor()
                                        .replicas()
                                        .stop(
                                                status.right().vm(),
                                                status.right().epoch(),
                                                StopMode.LEAVE)
                                        .toCompletableFuture())
                        .toArray(CompletableFuture[]::new);
        getContext().pipeToSelf(CompletableFuture.allOf(all), (_, _) -> new AllShutDown());
    }

    /**
     * A welcome that was on its way for long may be for an earlier boot, or for an earlier process
     * whose leases were shorter; and another machine may answer to this one's name.
     */
    private void welcome(ServerState.Server admitted) {
        if (admitted.admits(parts.bootId(), parts.terms())) {
            decide(new IncarnationInput.Welcome(admitted.incarnation()));
        } else {
            getContext()
                    .getLog()
                    .info("ignoring admission as {}: meant for another process", admitted);
        }
    }

    /** This server asks to be admitted every second, so the same refusal is logged once. */
    private void refused(String why) {
        if (!why.equals(refusal)) {
            refusal = why;
            getContext().getLog().error("this server was not admitted: {}", why);
        }
    }

    private void look(CompletionStage<List<ReplicaStatus>> found) {
        looking = true;
        getContext()
                .pipeToSelf(
                        found,
                        (statuses, failure) ->
                                new Adopted(
                                        statuses == null ? List.of() : statuses,
                                        Optional.ofNullable(failure)));
    }

    private void adopted(Adopted adoption) {
        looking = false;
        if (adoption.failure().isPresent()) {
            getContext()
                    .getLog()
                    .error(
                            "could not scan for running VM instances; retrying",
                            adoption.failure().get());
            return;
        }
        for (var status : adoption.found()) {
            getContext()
                    .getLog()
                    .info(
                            "found {} {}: {}",
                            status.right(),
                            status.running() ? "running" : "ended",
                            status.detail());
            tell(HypervisorNews.found(status));
        }
        early.forEach(this::tell);
        early.clear();
        decide(new IncarnationInput.Adopted());
    }

    private void happened(ReplicaInput news) {
        if (state instanceof IncarnationState.Adopting) {
            early.add(news);
        } else {
            tell(news);
        }
    }

    private void clean(IncarnationCommand.Clean order) {
        getContext()
                .getLog()
                .warn(
                        "killing all instances from incarnation {} or earlier before rejoining",
                        order.upTo());
        replicas.values().forEach(getContext()::stop);
        replicas.clear();
        starts = StartQueue.of(parts.startsAtOnce());
        heartbeats.tell(new PairHeartbeats.LetGoAll());
        var all = parts.hypervisor().replicas();
        var clean = all.clean();
        getContext()
                .pipeToSelf(
                        order.stranger() ? clean.thenCompose(_ -> all.setDisksAside()) : clean,
                        (_, failure) -> new Cleaned(Optional.ofNullable(failure)));
    }

    private void cleaned(Optional<Throwable> failure) {
        failure.ifPresent(why ->
                getContext()
                        .getLog()
                        .error("could not kill all instances on this server; retrying", why));
        if (failure.isPresent() || !decide(new IncarnationInput.CleanDone())) {
            decide(new IncarnationInput.CleanFailed());
        }
    }

    private void tell(ReplicaInput input) {
        replicas.computeIfAbsent(input.right().vm(), this::spawn).tell(input);
    }

    /** If the floor cannot be read, nothing of the VM starts here; what runs is ended as ever. */
    private Epoch floor(VmName vm) {
        try {
            return parts.floors().read(vm);
        } catch (UncheckedIOException e) {
            getContext()
                    .getLog()
                    .error("{} can no longer start on this server: {}", vm, e.getMessage(), e);
            return new Epoch(Long.MAX_VALUE);
        }
    }

    /** The right whose start is over with this news. */
    private static Optional<RunRight> endedStart(VmInput news) {
        return switch (news) {
            case VmInput.ReplicaStarted(var right, _, _) -> Optional.of(right);
            case VmInput.ReplicaStartFailed failed -> Optional.of(failed.right());
            case VmInput.ReplicaGone(var right, _, _) -> Optional.of(right);
            default -> Optional.empty();
        };
    }

    /** Also when the guest ran in lockstep, whose QEMU stands then and does not end. */
    private static boolean isEnd(VmInput news) {
        return news instanceof VmInput.ReplicaGone || news instanceof VmInput.GuestSwitchedOff;
    }

    private ActorRef<ReplicaInput> spawn(VmName vm) {
        var self = getContext().getSelf();
        return getContext()
                .spawn(
                        ReplicaActor.create(
                                vm,
                                floor(vm),
                                parts.hypervisor().replicas(),
                                parts.hypervisor().pairs(),
                                parts.floors(),
                                heartbeats,
                                parts.lease()::isLive,
                                news -> {
                                    endedStart(news).map(StartEnded::new).ifPresent(self::tell);
                                    if (!leaving || !isEnd(news)) {
                                        parts.entities().accept(vm, news);
                                    }
                                }),
                        "replica-" + vm + "-" + System.nanoTime(),
                        DispatcherSelector.blocking());
    }
}
