package dev.belay.server;

import dev.belay.model.WireName;
import dev.belay.cluster.ServerFailureDetector;
import dev.belay.decision.Decision;
import dev.belay.decision.access.RequestAudited;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.server.ServerState;
import dev.belay.entity.StateMachineEntity;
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
 * Runs {@link ServerStateMachine} for one server. One per server in the cluster, on its arbiter. A new
 * process waits everything out afresh (safety.md 13).
 */
public final class ServerEntity
        extends StateMachineEntity<
                ServerEntity.Message, ServerInput, ServerEvent, ServerState, ServerAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "server");

    public sealed interface Message {}

    /**
     * From the server's node.
     *
     * @param address where the node says that it is; a second node of the same name is somewhere
     *     else
     * @param replaceLeaseTerms the terms of its leases shall be the cluster's
     */
    public record Join(ServerInput.Join input, String address, @WireName("change") boolean replaceLeaseTerms) implements Message {}

    /** From a VM's entity. */
    public record DeliverInput(ServerInput input) implements Message {}

    /** An operator's request; the sender waits for the outcome. */
    public record Request(ServerInput.Request input, ActorRef<Reply<ServerState>> replyTo)
            implements Message {}

    /** The same, with who made it. */
    public record AuditedRequest(@WireName("by") RequestAudited audit, Request request) implements Message {}

    /** Internal: whatever VMs wanted in the meantime is there. */
    private record ProcessBatch() implements Message {}

    /** Internal. {@code incarnation}: the one that was known when it was seen or missed. */
    record LivenessReported(ServerFailureDetector.Notification notification, Incarnation incarnation) implements Message {}

    record InternalInput(ServerInput input) implements Message {}

    /**
     * A lease has been waited out.
     *
     * @param retries how often the last news of its server was too old by then
     */
    record LeaseWaitElapsed(ServerAction.AwaitLeaseExpiry action, String detail, int retries) implements Message {}

    /** What the cluster's terms are, now that the node has said its own. */
    record LeaseTermsReceived(Join join, LeaseTerms clusterTerms) implements Message {}

    /** The node asks again. */
    record LeaseTermsRequestFailed(Throwable cause) implements Message {}

    /** A call of the fence agent that has not ended. */
    private record FenceAgentCall(Incarnation incarnation, CompletableFuture<FenceAgent.Result> result) {}

    /** Membership tells several times a second of whom it misses. */
    private static final long MAX_LOSS_REPORT_AGE_NANOS = Duration.ofMillis(500).toNanos();

    private static final long BATCH_RESEND_NANOS = Duration.ofSeconds(1).toNanos();

    private static final Duration RECHECK_DELAY = Duration.ofMillis(200);
    private static final int MAX_RECHECKS = 2;

    /**
     * What was missed last.
     *
     * @param receivedAtNanos on System.nanoTime
     */
    private record LossReport(ServerFailureDetector.ServerLost loss, Incarnation incarnation, long receivedAtNanos) {}

    public static Behavior<Message> create(ServerName name, ServerEntityEnvironment environment) {
        return supervised(entityContext -> new ServerEntity(entityContext, name, environment));
    }

    private final ActorContext<Message> context;
    private final ServerName name;
    private final ServerEntityEnvironment environment;
    private Incarnation currentIncarnation = Incarnation.NONE;
    private Optional<FenceAgentCall> fenceAgentCall = Optional.empty();
    private Optional<LossReport> lastLossReport = Optional.empty();

    /** In their order. */
    private final List<ServerInput> batchedRequests = new ArrayList<>();

    /** When {@link ProcessBatch} was sent last, on System.nanoTime. */
    private long batchScheduledAtNanos;

    private ServerEntity(EntityContext<Message> entityContext, ServerName name, ServerEntityEnvironment environment) {
        super(entityContext, "server", name.value());
        this.context = entityContext.context();
        this.name = name;
        this.environment = environment;
    }

    @Override
    public ServerState emptyState() {
        return ServerEventApplier.INITIAL_STATE;
    }

    @Override
    protected ServerState apply(ServerState state, ServerEvent event) {
        return ServerEventApplier.apply(state, event);
    }

    @Override
    protected List<ServerAction> pendingActions(ServerState state) {
        return ServerStateMachine.pendingActions(state);
    }

    @Override
    protected Decision<ServerEvent, ServerAction> decide(ServerState state, ServerInput input) {
        return ServerStateMachine.decide(name, state, Instant.now(), input);
    }

    /** What is missed while an admission is being stored was missed of the one before. */
    @Override
    protected void onPersisted(ServerState state) {
        currentIncarnation =
                state instanceof ServerState.Registered registered
                        ? registered.server().incarnation()
                        : Incarnation.NONE;
    }

    @Override
    protected void onRecovered(ServerState state) {
        environment.subscribe(
                name,
                context.messageAdapter(ServerFailureDetector.Notification.class, notification -> new LivenessReported(notification, currentIncarnation)));
    }

    @Override
    protected Effect<Object, ServerState> onMessage(ServerState state, Message message) {
        return switch (message) {
            case Join join -> {
                replayIfBehind(environment.lastSequenceNr(persistenceId().id()));
                var expectedAddress = environment.address(name);
                var address = join.address();
                if (!expectedAddress.equals(address)) {
                    context.getLog()
                            .error(
                                    "node at {} not admitted: it uses the name {}, but {} is at {}. Give it a unique name.",
                                    address,
                                    name,
                                    name,
                                    expectedAddress);
                    yield Effect().none();
                }
                var pendingTerms =
                        environment
                                .proposeLeaseTerms(join.input().terms(), join.replaceLeaseTerms())
                                .toCompletableFuture();
                if (pendingTerms.state() == Future.State.SUCCESS) {
                    yield onLeaseTermsReceived(state, join, pendingTerms.resultNow());
                }
                context.pipeToSelf(
                        pendingTerms,
                        (clusterTerms, failure) ->
                                clusterTerms != null
                                        ? new LeaseTermsReceived(join, clusterTerms)
                                        : new LeaseTermsRequestFailed(failure));
                yield Effect().none();
            }
            case LeaseTermsReceived(var join, var clusterTerms) -> onLeaseTermsReceived(state, join, clusterTerms);
            case LeaseTermsRequestFailed(var cause) -> {
                context.getLog()
                        .warn("cluster lease settings are not known yet: {}", cause.toString());
                yield Effect().none();
            }
            case DeliverInput(ServerInput.VmRequest vmRequest) -> {
                long now = System.nanoTime();
                // One for all that are on their way, unless it was lost.
                if (batchedRequests.isEmpty() || now - batchScheduledAtNanos > BATCH_RESEND_NANOS) {
                    batchScheduledAtNanos = now;
                    context.getSelf().tell(new ProcessBatch());
                }
                batchedRequests.add(vmRequest);
                yield Effect().none();
            }
            case DeliverInput(var input) -> process(state, input);
            case ProcessBatch _ when batchedRequests.isEmpty() -> Effect().none();
            case ProcessBatch _ -> {
                var batch = List.copyOf(batchedRequests);
                batchedRequests.clear();
                yield processAll(state, batch);
            }
            case InternalInput(var input) -> process(state, input);
            case Request(var input, var replyTo) -> process(state, withLocalReachability(input), replyTo::tell);
            case AuditedRequest(var audit, var request) ->
                    onBehalfOf(Optional.of(audit), () -> onMessage(state, request));
            case LivenessReported(ServerFailureDetector.ServerLost loss, var incarnation) -> {
                lastLossReport = Optional.of(new LossReport(loss, incarnation, System.nanoTime()));
                yield process(state, toLostInput(loss, incarnation));
            }
            case LivenessReported(ServerFailureDetector.ServerResponded response, var incarnation) -> {
                lastLossReport = Optional.empty();
                yield process(state, new ServerInput.Responded(response.incarnation().orElse(incarnation)));
            }
            case LeaseWaitElapsed expiry -> onLeaseWaitElapsed(state, expiry);
        };
    }

    /** A node that stood still for a moment hears of the time first, and then who is missed. */
    private Effect<Object, ServerState> onLeaseWaitElapsed(ServerState state, LeaseWaitElapsed expiry) {
        var recentReport = lastLossReport.filter(report -> System.nanoTime() - report.receivedAtNanos() < MAX_LOSS_REPORT_AGE_NANOS);
        if (lastLossReport.isPresent() && recentReport.isEmpty() && expiry.retries() < MAX_RECHECKS) {
            context.scheduleOnce(
                    RECHECK_DELAY,
                    context.getSelf(),
                    new LeaseWaitElapsed(expiry.action(), expiry.detail(), expiry.retries() + 1));
            return Effect().none();
        }
        return process(
                state,
                new ServerInput.LeaseExpired(
                        expiry.action().incarnation(),
                        expiry.action().suspicionId(),
                        expiry.detail(),
                        recentReport.map(report -> toLostInput(report.loss(), report.incarnation()))));
    }

    private ServerInput.Lost toLostInput(ServerFailureDetector.ServerLost loss, Incarnation incarnation) {
        return new ServerInput.Lost(
                incarnation,
                loss.evidence(),
                loss.vanishedCount(),
                loss.totalCount(),
                environment.isArmed(),
                environment.hostsOnlyUnreachablePairs(name),
                fencingMode(loss),
                // Each doubt is an event, so no two begin after the same one.
                lastSequenceNumber(context) + 1);
    }

    private ServerInput.FencingMode fencingMode(ServerFailureDetector.ServerLost loss) {
        boolean silentTooLong =
                environment.fenceAgent().handles(name)
                        && environment
                                .fenceAfterSilence()
                                .filter(timeout -> loss.silentFor().compareTo(timeout) >= 0)
                                .isPresent();
        if (loss.processDead() || silentTooLong) {
            return ServerInput.FencingMode.AT_ONCE;
        }
        return environment.hostsLockstepReplicas(name)
                ? ServerInput.FencingMode.POWER_OFF_AFTER_LEASE_EXPIRY
                : ServerInput.FencingMode.AFTER_LEASE_EXPIRY;
    }

    private Effect<Object, ServerState> onLeaseTermsReceived(ServerState state, Join join, LeaseTerms clusterTerms) {
        var refusal = ClusterStateMachine.checkLeaseTerms(clusterTerms, join.input().terms());
        refusal.ifPresent(reason -> {
            context.getLog().warn("{} was not admitted: {}", name, reason);
            environment.refuseAdmission(name, reason);
        });
        return refusal.isPresent() ? Effect().none() : process(state, join.input());
    }

    private ServerInput.Request withLocalReachability(ServerInput.Request request) {
        return switch (request) {
            case ServerInput.ConfirmOff(var incarnation, var responding) ->
                    new ServerInput.ConfirmOff(incarnation, responding || environment.isReachable(name));
            case ServerInput.EndQuarantine endQuarantine -> endQuarantine;
            case ServerInput.MaintenanceRequest maintenance -> maintenance;
        };
    }

    @Override
    protected void dispatch(ServerAction action) {
        switch (action) {
            case ServerAction.AwaitLeaseExpiry awaitExpiry -> {
                var delay = awaitExpiry.duration().orElseGet(environment::longestLeaseWait);
                var reason =
                        "lease expired during the preceding %d ms wait%s"
                                .formatted(
                                        delay.toMillis(),
                                        // Had it, nobody would listen any more.
                                        awaitExpiry.suspicionId() == ServerAction.AwaitLeaseExpiry.FENCED
                                                        && environment.fenceAgent().handles(name)
                                                ? " before any fence agent confirmed"
                                                : "");
                scheduleOnce(action, delay, new LeaseWaitElapsed(awaitExpiry, reason, 0));
            }
            case ServerAction.ScheduleFailureExpiry(var failureNumber) ->
                    scheduleOnce(action, FailureHistory.WINDOW, new InternalInput(new ServerInput.FailureExpired(failureNumber)));
            case ServerAction.ScheduleCoolDown(var incarnation) ->
                    scheduleOnce(
                            action,
                            environment.coolDown(),
                            new InternalInput(new ServerInput.CooledDown(incarnation)));
            case ServerAction.CallFenceAgent(var server, var incarnation) ->
                    callFenceAgent(server, incarnation);
            case ServerAction.CancelFenceAgent _ -> cancelFenceAgent();
            case ServerAction.NotifyAdmitted _, ServerAction.RequestCleanup _, ServerAction.NotifyVm _ ->
                    environment.dispatch(action);
        }
    }

    /** Nobody would hear its answer, and the server may be back by the time that it acts. */
    @Override
    protected void onStop() {
        cancelFenceAgent();
    }

    private void cancelFenceAgent() {
        fenceAgentCall.ifPresent(call -> call.result().cancel(true));
    }

    private void callFenceAgent(ServerName server, Incarnation incarnation) {
        boolean alreadyCalled = fenceAgentCall.filter(call -> call.incarnation().equals(incarnation)).isPresent();
        if (alreadyCalled || !environment.fenceAgent().handles(server)) {
            return;
        }
        var result = environment.fenceAgent().powerOff(server);
        fenceAgentCall = Optional.of(new FenceAgentCall(incarnation, result));
        context.pipeToSelf(
                result,
                (outcome, failure) ->
                        new InternalInput(
                                outcome != null
                                        ? new ServerInput.FenceAgentFinished(
                                                incarnation, outcome.poweredOff(), outcome.detail())
                                        : new ServerInput.FenceAgentFinished(
                                                incarnation, false, String.valueOf(failure))));
    }
}
