package dev.belay.node;

import dev.belay.admin.AdminActor;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.Singletons;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Singleton;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.entity.SingletonEntity;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerQueryHandler;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;

/**
 * Implements administrative requests and queries as messages to the {@link AdminActor}, each with a
 * timeout.
 */
record AdminClient(
        ActorSystem<?> system,
        ActorRef<AdminActor.Command> adminActor,
        ClusterStatusReader statusReader,
        VmNameRegistry vmNames)
        implements EntityRequests, ServerQueries {
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(8);
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(2);

    /**
     * Adding a node takes two requests: one registers its encryption key, and one adds it as a
     * member. Both must finish before {@code belay join} times out after 15 s.
     */
    private static final Duration KEY_REGISTRATION_TIMEOUT = Duration.ofSeconds(3);

    private <A> CompletionStage<A> askAdminActor(
            Function<ActorRef<A>, AdminActor.Command> command, Duration timeout) {
        return AskPattern.ask(adminActor, command::apply, timeout, system.scheduler());
    }

    @Override
    public CompletionStage<Reply<VmState>> request(
            VmName vm, VmInput.Request request, AuditRecord audit) {
        boolean isCreate =
                request instanceof VmInput.Create
                        || request instanceof VmInput.CreateWithDisks
                        || request instanceof VmInput.CompleteRename
                        || request instanceof VmInput.Site(SiteInput.CreateStandby _);
        return (isCreate ? CompletableFuture.completedFuture(true) : vmNames.hasEverExisted(vm))
                .thenCompose(shouldSend ->
                        shouldSend
                                ? this.<Reply<VmState>>askAdminActor(
                                        replyTo ->
                                                new AdminActor.ForwardToVm(
                                                        vm, request, audit, replyTo),
                                        REQUEST_TIMEOUT)
                                : CompletableFuture.completedFuture(
                                        new Reply.Refused<>(Reason.NOT_FOUND, "No such VM")));
    }

    @Override
    public CompletionStage<Reply<NodeInfo>> request(
            ServerName server, ServerInput.Request request, AuditRecord audit) {
        var node = statusReader.nodeOrFormerServer(server);
        return this.<Reply<ServerState>>askAdminActor(
                        replyTo -> new AdminActor.ForwardToServer(server, request, audit, replyTo),
                        REQUEST_TIMEOUT)
                .thenApply(reply ->
                        switch (reply) {
                            case Reply.Done<ServerState>(var state) ->
                                    new Reply.Done<>(
                                            statusReader.nodeInfo(node, Optional.of(state)));
                            case Reply.Refused<ServerState>(var reason, var message, _) ->
                                    new Reply.Refused<>(reason, message);
                        });
    }

    @Override
    public CompletionStage<Reply<ClusterState>> request(
            ClusterInput.Request request, AuditRecord audit) {
        return askAdminActor(
                replyTo -> new AdminActor.ForwardToCluster(request, audit, replyTo),
                REQUEST_TIMEOUT);
    }

    @Override
    public <I, S> CompletionStage<Reply<S>> request(
            Singleton<I, ?, S> singleton, I input, Optional<AuditRecord> audit) {
        return askAdminActor(
                replyTo ->
                        new AdminActor.ForwardToSingleton<>(
                                singleton, new SingletonEntity.Request<>(input, audit, replyTo)),
                singleton.equals(Singletons.ENCRYPTION)
                        ? KEY_REGISTRATION_TIMEOUT
                        : REQUEST_TIMEOUT);
    }

    @Override
    public CompletionStage<VmLookup> lookUp(VmName vm) {
        return vmNames.hasEverExisted(vm)
                .thenCompose(hasExisted ->
                        hasExisted
                                ? askVmEntity(vm)
                                : CompletableFuture.completedFuture(
                                        new VmLookup(VmEventHandler.INITIAL_STATE, true)));
    }

    private CompletionStage<VmLookup> askVmEntity(VmName vm) {
        return this.<VmEntity.CurrentState>askAdminActor(
                        replyTo -> new AdminActor.GetVmState(vm, replyTo), LOOKUP_TIMEOUT)
                // Without a Raft leader, mark the state as possibly stale, because both this node
                // and the replying entity may be in a minority partition.
                .thenApply(reply -> new VmLookup(reply.state(), statusReader.journal().hasLeader()))
                .exceptionally(failure -> lastKnownState(vm, failure));
    }

    /**
     * Returns the VM's state from this node's read model. Rethrows the failure if the model lacks
     * the VM, because the model may be outdated and the VM may exist.
     */
    private VmLookup lastKnownState(VmName vm, Throwable failure) {
        var state = statusReader.model().vm(vm);
        if (state instanceof VmState.Absent) {
            throw new CompletionException(failure);
        }
        return new VmLookup(state, false);
    }

    @Override
    public List<ServerName> reachableServers() {
        return statusReader.settings().nodeDirectory().servers().stream()
                .map(Node::name)
                .filter(statusReader::isReachable)
                .toList();
    }

    @Override
    public <A> CompletionStage<A> ask(ServerName server, Query<A> query, Duration timeout) {
        return askAdminActor(
                replyTo -> new AdminActor.QueryServer(server, query.apply(replyTo)), timeout);
    }

    @Override
    public CompletionStage<Reply<RemoteStreams>> openStream(
            ServerName server, Query<ServerQueryHandler.ChannelOpened> query) {
        return openStream(server, query, Duration.ZERO);
    }

    @Override
    public CompletionStage<Reply<RemoteStreams>> openStream(
            ServerName server,
            Query<ServerQueryHandler.ChannelOpened> query,
            Duration extraTimeout) {
        return ask(server, query, REQUEST_TIMEOUT.plus(extraTimeout))
                .thenApply(reply ->
                        reply.refusal()
                                .map(Reply::<RemoteStreams>conflict)
                                .orElseGet(
                                        () -> new Reply.Done<>(RemoteStreams.of(reply, system))));
    }
}
