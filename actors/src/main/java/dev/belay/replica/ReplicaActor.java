package dev.belay.replica;

import dev.belay.decision.Past;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaCommand;
import dev.belay.decision.replica.ReplicaContext;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaLife;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.decision.replica.ReplicaState.Bonded;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Failures;
import dev.belay.os.TimeMark;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.jspecify.annotations.Nullable;

/**
 * One VM's replica on this server: asks {@link ReplicaLife} and carries out what it says. Of what
 * it knows only the floor survives the process; the rest comes from what the hypervisor found
 * running. It waits for the disk, so it runs on threads for that.
 */
public final class ReplicaActor extends AbstractBehavior<ReplicaInput> {
    private final Replicas replicas;
    private final PairWork pairs;
    private final FloorFiles floors;
    private final ActorRef<PairHeartbeats.Message> heartbeats;
    private final BooleanSupplier leaseLive;
    private final Consumer<VmInput> entity;
    private ReplicaState state;

    /**
     * @param floor as {@code floors} has it
     * @param heartbeats listens to the other one of a pair
     * @param leaseLive whether the server holds a live lease for its incarnation; any thread
     * @param entity sends to the VM's entity
     */
    public static Behavior<ReplicaInput> create(
            VmName vm,
            Epoch floor,
            Replicas replicas,
            PairWork pairs,
            FloorFiles floors,
            ActorRef<PairHeartbeats.Message> heartbeats,
            BooleanSupplier leaseLive,
            Consumer<VmInput> entity) {
        return Behaviors.setup(context ->
                new ReplicaActor(
                        context,
                        ReplicaState.of(vm, floor),
                        replicas,
                        pairs,
                        floors,
                        heartbeats,
                        leaseLive,
                        entity));
    }

    private ReplicaActor(
            ActorContext<ReplicaInput> context,
            ReplicaState state,
            Replicas replicas,
            PairWork pairs,
            FloorFiles floors,
            ActorRef<PairHeartbeats.Message> heartbeats,
            BooleanSupplier leaseLive,
            Consumer<VmInput> entity) {
        super(context);
        context.setLoggerName(ReplicaActor.class);
        this.state = state;
        this.replicas = replicas;
        this.pairs = pairs;
        this.floors = floors;
        this.heartbeats = heartbeats;
        this.leaseLive = leaseLive;
        this.entity = entity;
    }

    @Override
    public Receive<ReplicaInput> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onInput).build();
    }

    private Behavior<ReplicaInput> onInput(ReplicaInput input) {
        var turn = ReplicaLife.decide(state, context(input), input);
        try {
            if (input instanceof ReplicaInput.Ordered(VmAction.Confirm(var right, var level))) {
                pairs.levelIs(right, level);
            }
            turn.commands().forEach(this::carryOut);
            bonds(state, turn.state().bond());
            state = turn.state();
        } catch (RuntimeException e) {
            getContext().getLog().error("{} failed; waiting for it to be resent", input, e);
        }
        return this;
    }

    /** Only a question has the hypervisor looked at: a guest's trouble may be read from a file. */
    private ReplicaContext context(ReplicaInput input) {
        var right = input.right();
        boolean asked =
                input instanceof ReplicaInput.Ordered(var order)
                        && order instanceof VmAction.Question;
        return new ReplicaContext(
                leaseLive.getAsBoolean(),
                asked
                        && replicas.running().stream()
                                .anyMatch(status -> status.right().equals(right)),
                asked ? replicas.trouble(right) : Optional.empty());
    }

    /**
     * Listens to the partner of a pair, but not while the hypervisor raises it: that tells the end
     * itself.
     */
    private void bonds(ReplicaState known, Optional<Bonded> after) {
        var before = known.bond();
        if (!before.equals(after)) {
            before.filter(old -> after.filter(now -> now.own().equals(old.own())).isEmpty())
                    .ifPresent(old -> heartbeats.tell(new PairHeartbeats.LetGo(old.own())));
            after.ifPresent(now ->
                    heartbeats.tell(
                            new PairHeartbeats.Hold(
                                    now, known.runs(now.own()) || pairs.isKept(now.own()))));
        }
    }

    private void carryOut(ReplicaCommand command) {
        switch (command) {
            case ReplicaCommand.KeepFloor(var floor) -> floors.keep(state.vm(), floor);
            case ReplicaCommand.Launch(var right, var spec, var past) -> launch(right, spec, past);
            case ReplicaCommand.Prepare prepare -> prepare(prepare);
            case ReplicaCommand.Await(var right, var primary) -> await(right, primary);
            case ReplicaCommand.Raise(var right, var secondary, var at) ->
                    raise(right, secondary, at);
            case ReplicaCommand.GoSolo(var right, var loser) -> goSolo(right, loser);
            case ReplicaCommand.Borrow(var right, var holder) -> borrow(right, holder);
            case ReplicaCommand.CheckJob(var job) -> {
                if (!replicas.isRunning(job)) {
                    entity.accept(new VmInput.DiskJobOver(job));
                }
            }
            case ReplicaCommand.CancelCopy(var right) -> replicas.cancelCopy(right);
            case ReplicaCommand.PutIn(var right, var drives) -> replicas.putIn(right, drives);
            case ReplicaCommand.Grow(var right, var disks) ->
                    replicas.grow(right, disks)
                            .thenRun(() -> entity.accept(new VmInput.DisksGrown(right, disks)));
            case ReplicaCommand.PassCheckpoint(var right, var secondary, var asked) ->
                    pairs.passCheckpoint(right, secondary)
                            .whenComplete((_, _) ->
                                    entity.accept(new VmInput.HandOver(right, secondary, asked)));
            case ReplicaCommand.NoteLockstep(var right, var partner) ->
                    pairs.lockstepStored(right, partner);
            case ReplicaCommand.End(var right, var kill) -> end(right, kill);
            case ReplicaCommand.Tell(var news) -> entity.accept(news);
        }
    }

    private void launch(RunRight right, VmSpec spec, Past past) {
        var began = TimeMark.now();
        getContext()
                .pipeToSelf(
                        replicas.start(right, spec, past),
                        (status, failure) ->
                                status == null
                                        ? failed(right, failure)
                                        : started(status, began.elapsed().toMillis()));
    }

    private void prepare(ReplicaCommand.Prepare order) {
        var right = order.right();
        var primary = order.primary();
        getContext()
                .pipeToSelf(
                        pairs.prepareSecondary(
                                right, primary, order.purpose(), order.spec(), order.past()),
                        (at, failure) ->
                                at == null
                                        ? failed(right, failure)
                                        : new ReplicaInput.Prepared(right, primary, at));
    }

    /**
     * Reports lockstep once this server has seen it and both servers hear each other. If it were
     * stored earlier, the first silence would part them. If lockstep never comes, nothing is
     * reported here.
     */
    private void await(RunRight right, RunRight primary) {
        var self = getContext().getSelf();
        Runnable seen = () -> self.tell(new ReplicaInput.InLockstep(right, primary));
        pairs.inLockstep(right, primary)
                .thenRun(() ->
                        heartbeats.tell(new PairHeartbeats.WhenBothHear(right, primary, seen)));
    }

    private void raise(RunRight right, RunRight secondary, PairAddress at) {
        var self = getContext().getSelf();
        getContext()
                .pipeToSelf(
                        pairs.raise(
                                right,
                                secondary,
                                at,
                                (stage, percent) ->
                                        self.tell(
                                                new ReplicaInput.RaiseStep(
                                                        right, secondary, stage, percent))),
                        (timings, failure) ->
                                timings == null
                                        ? new ReplicaInput.RaiseBroke(
                                                right,
                                                secondary,
                                                why(right, "synced", failure),
                                                isUndone(failure))
                                        : new ReplicaInput.Raised(right, secondary, timings));
    }

    private void goSolo(RunRight right, RunRight loser) {
        getContext()
                .pipeToSelf(
                        pairs.goSolo(right, loser),
                        (timings, failure) ->
                                timings == null
                                        ? new ReplicaInput.GoSoloFailed(
                                                right,
                                                loser,
                                                why(right, "detached from its partner", failure))
                                        : new ReplicaInput.WentSolo(right, loser, timings));
    }

    private void borrow(RunRight right, RunRight holder) {
        getContext()
                .pipeToSelf(
                        pairs.borrowDisks(right, holder),
                        (_, failure) ->
                                failure == null
                                        ? new ReplicaInput.Borrowed(right, holder)
                                        : new ReplicaInput.BorrowFailed(
                                                right,
                                                holder,
                                                why(right, "switched to its mirror", failure)));
    }

    private static boolean isUndone(@Nullable Throwable failure) {
        return !(cause(failure) instanceof HypervisorException known) || known.isUndone();
    }

    private String why(RunRight right, String what, @Nullable Throwable failure) {
        var cause = cause(failure);
        getContext().getLog().warn("{} could not be {}", right, what, cause);
        return String.valueOf(cause == null ? null : cause.getMessage());
    }

    private static ReplicaInput started(ReplicaStatus status, long tookMs) {
        return status.running()
                ? new ReplicaInput.Started(status.right(), tookMs, status.detail())
                : new ReplicaInput.StartedAndEnded(status.right(), status.detail());
    }

    private ReplicaInput failed(RunRight right, @Nullable Throwable failure) {
        var cause = cause(failure);
        getContext().getLog().warn("{} could not be started", right, cause);
        return new ReplicaInput.StartFailed(
                right,
                String.valueOf(cause == null ? null : cause.getMessage()),
                !(cause instanceof HypervisorException expected) || expected.worthTryingElsewhere(),
                cause instanceof HypervisorException known && known.guestNeverRan());
    }

    private void end(RunRight right, boolean kill) {
        getContext()
                .pipeToSelf(
                        replicas.stop(
                                right.vm(),
                                right.epoch(),
                                kill ? StopMode.KILL : StopMode.SHUTDOWN),
                        (killed, failure) ->
                                failure == null
                                        ? new ReplicaInput.StopDone(right, killed)
                                        : stopFailed(right, failure));
    }

    private ReplicaInput stopFailed(RunRight right, Throwable failure) {
        var cause = cause(failure);
        getContext().getLog().error("{} could not be stopped; retrying", right, cause);
        return new ReplicaInput.StopFailed(right, String.valueOf(cause));
    }

    private static @Nullable Throwable cause(@Nullable Throwable failure) {
        return failure == null ? null : Failures.unwrap(failure);
    }
}
