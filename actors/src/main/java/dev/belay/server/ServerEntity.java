package dev.belay.server;

import dev.belay.cluster.liveness.ServerFailureDetector;
import dev.belay.decision.Decision;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.RemovedServers;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.entity.Reply;
import dev.belay.entity.StateMachineEntity;
import dev.belay.model.Incarnation;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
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
 * The event-sourced actor that runs {@link ServerStateMachine} for one server. It admits the server
 * to the cluster under a new incarnation (generation number). If the server stops responding, the
 * entity marks it as suspect, waits for its lease to expire, and fences it.
 *
 * <p>The entity normally runs on a node other than that server. When the entity is restarted or
 * relocated, it starts every wait again from the beginning (safety rule 13).
 */
public final class ServerEntity
        extends StateMachineEntity<
                ServerEntity.Message, ServerInput, ServerEvent, ServerState, ServerAction> {
    public static final EntityTypeKey<Message> KEY = EntityTypeKey.create(Message.class, "server");

    public sealed interface Message {}

    /**
     * A request for admission from the server's node.
     *
     * @param address the sender's address, which is checked to detect two nodes with the same name
     * @param replaceLeaseTerms whether the node's lease terms (timing settings) should replace
     *     those of the cluster
     */
    public record Join(
            ServerInput.Join input, String address, @WireName("change") boolean replaceLeaseTerms)
            implements Message {}

    /** An input that needs no reply, such as a request from a VM's entity. */
    public record DeliverInput(ServerInput input) implements Message {}

    /** An operator's request; the sender waits for the outcome. */
    public record Request(ServerInput.Request input, ActorRef<Reply<ServerState>> replyTo)
            implements Message {}

    /** A request together with the identity of the requester. */
    public record AuditedRequest(@WireName("by") AuditRecord audit, Request request)
            implements Message {}

    /**
     * Triggers processing of the batched VM requests. The entity sends this message to itself, so
     * it arrives after the requests that are already in the mailbox. All those requests are then
     * persisted in one write.
     */
    private record ProcessBatch() implements Message {}

    /** A failure detector notification, with the incarnation that was current when it arrived. */
    record LivenessReported(
            ServerFailureDetector.Notification notification, Incarnation incarnation)
            implements Message {}

    record InternalInput(ServerInput input) implements Message {}

    /**
     * The entity has waited long enough for the server's last lease to expire.
     *
     * @param recheckCount the number of times that this message was deferred because the failure
     *     detector's last report was stale
     */
    record LeaseWaitElapsed(ServerAction.AwaitLeaseExpiry action, String detail, int recheckCount)
            implements Message {}

    record LeaseTermsReceived(Join join, LeaseTerms clusterTerms) implements Message {}

    /**
     * The request for the cluster's lease terms failed. No retry is needed, because the node
     * repeats its join request.
     */
    record LeaseTermsRequestFailed(Throwable cause) implements Message {}

    private record FenceAgentCall(
            Incarnation incarnation, CompletableFuture<FenceAgent.Result> result) {}

    /**
     * The failure detector repeats a loss report several times per second, so a report older than
     * this is stale.
     */
    private static final long MAX_LOSS_REPORT_AGE_NANOS = Duration.ofMillis(500).toNanos();

    private static final long BATCH_RESEND_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();

    private static final Duration RECHECK_DELAY = Duration.ofMillis(200);
    private static final int MAX_RECHECKS = 2;

    private record LossReport(
            ServerFailureDetector.ServerLost loss, Incarnation incarnation, long receivedAtNanos) {}

    public static Behavior<Message> create(ServerName name, ServerEntityEnvironment environment) {
        return supervised(entityContext -> new ServerEntity(entityContext, name, environment));
    }

    private final ActorContext<Message> context;
    private final ServerName name;
    private final ServerEntityEnvironment environment;
    private Incarnation currentIncarnation = Incarnation.NONE;
    private boolean isFenced;
    private Optional<FenceAgentCall> fenceAgentCall = Optional.empty();
    private Optional<LossReport> lastLossReport = Optional.empty();

    private final List<ServerInput> batchedRequests = new ArrayList<>();

    private long batchScheduledAtNanos;

    private ServerEntity(
            EntityContext<Message> entityContext,
            ServerName name,
            ServerEntityEnvironment environment) {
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

    /**
     * Updates the incarnation only after it is persisted. The server may be reported lost while its
     * admission is still being written, and that report must count against the previous
     * incarnation.
     */
    @Override
    protected void onPersisted(ServerState state) {
        isFenced = state instanceof ServerState.Fenced;
        currentIncarnation =
                state instanceof ServerState.Registered registered
                        ? registered.server().incarnation()
                        : Incarnation.NONE;
    }

    @Override
    protected void onRecovered(ServerState state) {
        environment.subscribe(
                name,
                context.messageAdapter(
                        ServerFailureDetector.Notification.class,
                        notification -> new LivenessReported(notification, currentIncarnation)));
    }

    @Override
    protected Effect<Object, ServerState> onMessage(ServerState state, Message message) {
        return switch (message) {
            case Join join -> {
                restartIfBehind(environment.lastSequenceNr(persistenceId().id()));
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
                                .proposeLeaseTerms(
                                        join.input().leaseTerms(), join.replaceLeaseTerms())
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
            case LeaseTermsReceived(var join, var clusterTerms) ->
                    onLeaseTermsReceived(state, join, clusterTerms);
            case LeaseTermsRequestFailed(var cause) -> {
                context.getLog()
                        .warn("cluster lease settings are not known yet: {}", cause.toString());
                yield Effect().none();
            }
            case DeliverInput(var input) when environment.isRemoved(name) -> {
                var loss =
                        RemovedServers.lossShownBy(
                                input, state, environment.isFailoverEnabled(), Instant.now());
                yield process(state, loss.isPresent() ? loss.get() : input);
            }
            case DeliverInput(ServerInput.VmRequest vmRequest) -> {
                long now = System.nanoTime();
                // One ProcessBatch message covers all queued requests. Resend it after an interval,
                // in case it was lost.
                if (batchedRequests.isEmpty()
                        || now - batchScheduledAtNanos > BATCH_RESEND_INTERVAL_NANOS) {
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
            case Request(var input, var replyTo) ->
                    process(state, withLocalReachability(input), replyTo::tell);
            case AuditedRequest(var audit, var request) ->
                    runWithAudit(Optional.of(audit), () -> onMessage(state, request));
            case LivenessReported(ServerFailureDetector.ServerLost loss, var incarnation) -> {
                lastLossReport = Optional.of(new LossReport(loss, incarnation, System.nanoTime()));
                yield process(state, toLostInput(loss, incarnation));
            }
            case LivenessReported(
                            ServerFailureDetector.ServerResponded response,
                            var incarnation) -> {
                lastLossReport = Optional.empty();
                yield process(
                        state,
                        new ServerInput.Responded(response.incarnation().orElse(incarnation)));
            }
            case LeaseWaitElapsed elapsedWait -> onLeaseWaitElapsed(state, elapsedWait);
        };
    }

    /**
     * Reports the lease expiry to the state machine, but defers it briefly if the failure
     * detector's last report is stale. After this node has stalled, the lease timer can fire before
     * any fresh report arrives.
     */
    private Effect<Object, ServerState> onLeaseWaitElapsed(
            ServerState state, LeaseWaitElapsed elapsedWait) {
        var recentReport =
                lastLossReport.filter(report ->
                        System.nanoTime() - report.receivedAtNanos() < MAX_LOSS_REPORT_AGE_NANOS);
        if (lastLossReport.isPresent()
                && recentReport.isEmpty()
                && elapsedWait.recheckCount() < MAX_RECHECKS) {
            context.scheduleOnce(
                    RECHECK_DELAY,
                    context.getSelf(),
                    new LeaseWaitElapsed(
                            elapsedWait.action(),
                            elapsedWait.detail(),
                            elapsedWait.recheckCount() + 1));
            return Effect().none();
        }
        return process(
                state,
                new ServerInput.LeaseExpired(
                        elapsedWait.action().incarnation(),
                        elapsedWait.action().suspicionId(),
                        elapsedWait.detail(),
                        recentReport.map(
                                report -> toLostInput(report.loss(), report.incarnation()))));
    }

    private ServerInput.Lost toLostInput(
            ServerFailureDetector.ServerLost loss, Incarnation incarnation) {
        return new ServerInput.Lost(
                incarnation,
                loss.evidence(),
                loss.vanishedCount(),
                loss.vanishedOrRespondingCount(),
                environment.isFailoverEnabled(),
                environment.isFencingFutile(name),
                fencingMode(loss),
                // The next sequence number serves as the ID of this suspected failure. It is
                // unique, because every suspicion persists an event.
                lastSequenceNumber(context) + 1);
    }

    private ServerInput.FencingMode fencingMode(ServerFailureDetector.ServerLost loss) {
        boolean silentTooLong =
                !isFenced
                        && environment.fenceAgent().isConfiguredFor(name)
                        && environment
                                .silenceBeforeFencing()
                                .filter(timeout -> loss.silentFor().compareTo(timeout) >= 0)
                                .isPresent();
        // After a power failure, a server that refuses connections is probably still booting.
        if ((loss.processDead() || silentTooLong)
                && !environment.clusterShutdown().keepsVmsStopped()) {
            return ServerInput.FencingMode.IMMEDIATE;
        }
        return environment.needsPowerOff(name)
                ? ServerInput.FencingMode.POWER_OFF_AFTER_LEASE_EXPIRY
                : ServerInput.FencingMode.AFTER_LEASE_EXPIRY;
    }

    private Effect<Object, ServerState> onLeaseTermsReceived(
            ServerState state, Join join, LeaseTerms clusterTerms) {
        var refusal =
                ClusterStateMachine.leaseTermsMismatch(clusterTerms, join.input().leaseTerms());
        refusal.ifPresent(reason -> {
            context.getLog().warn("{} was not admitted: {}", name, reason);
            environment.refuseAdmission(name, reason);
        });
        return refusal.isPresent() ? Effect().none() : process(state, join.input());
    }

    /**
     * Adds this node's view to an operator's power-off confirmation: if this node can reach the
     * server, the server counts as responding.
     */
    private ServerInput.Request withLocalReachability(ServerInput.Request request) {
        return switch (request) {
            case ServerInput.ConfirmOff(var incarnation, var responding, var sawUnfenced) ->
                    new ServerInput.ConfirmOff(
                            incarnation, responding || environment.isReachable(name), sawUnfenced);
            case ServerInput.EndQuarantine endQuarantine -> endQuarantine;
            case ServerInput.MaintenanceRequest maintenance -> maintenance;
        };
    }

    @Override
    protected void dispatch(ServerAction action) {
        switch (action) {
            case ServerAction.AwaitLeaseExpiry awaitExpiry -> {
                var delay = awaitExpiry.duration().orElseGet(environment::longestLeaseExpiryWait);
                var detail =
                        "lease expired during the preceding %d ms wait%s"
                                .formatted(
                                        delay.toMillis(),
                                        // NO_SUSPICION_ID means that fencing has already begun. If
                                        // a fence agent does confirm the power-off before the timer
                                        // fires, this text is discarded.
                                        awaitExpiry.suspicionId()
                                                                == ServerAction.AwaitLeaseExpiry
                                                                        .NO_SUSPICION_ID
                                                        && environment
                                                                .fenceAgent()
                                                                .isConfiguredFor(name)
                                                ? " before any fence agent confirmed"
                                                : "");
                scheduleOnce(action, delay, new LeaseWaitElapsed(awaitExpiry, detail, 0));
            }
            case ServerAction.ScheduleFailureExpiry(var failureNumber) ->
                    scheduleOnce(
                            action,
                            FailureHistory.WINDOW,
                            new InternalInput(new ServerInput.FailureExpired(failureNumber)));
            case ServerAction.ScheduleCoolDown(var incarnation) ->
                    scheduleOnce(
                            action,
                            environment.quarantineCoolDown(),
                            new InternalInput(new ServerInput.CooledDown(incarnation)));
            case ServerAction.CallFenceAgent(var server, var incarnation) ->
                    callFenceAgent(server, incarnation);
            case ServerAction.CancelFenceAgent _ -> cancelFenceAgent();
            case ServerAction.NotifyAdmitted _,
                    ServerAction.RequestCleanup _,
                    ServerAction.NotifyVm _ ->
                    environment.dispatch(action);
        }
    }

    /**
     * Cancels any running fence agent. Otherwise its result would be lost, and it might power off a
     * server that has since recovered.
     */
    @Override
    protected void onStop() {
        cancelFenceAgent();
    }

    private void cancelFenceAgent() {
        fenceAgentCall.ifPresent(call -> call.result().cancel(true));
    }

    private void callFenceAgent(ServerName server, Incarnation incarnation) {
        boolean alreadyCalled =
                fenceAgentCall.filter(call -> call.incarnation().equals(incarnation)).isPresent();
        // A removed machine may have another use by now.
        if (alreadyCalled
                || environment.isRemoved(server)
                || !environment.fenceAgent().isConfiguredFor(server)) {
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
