package dev.belay.admin;

import dev.belay.cluster.version.NodeVersions;
import dev.belay.decision.Singleton;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.ClusterEntity;
import dev.belay.entity.Reply;
import dev.belay.entity.SingletonEntity;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.vm.VmEntity;
import java.util.function.BiConsumer;
import java.util.function.ToIntFunction;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;

/**
 * The API's entry point into the actor system on each node. It rejects a request that needs a newer
 * cluster version (the protocol version that all nodes use). It forwards all other requests to the
 * responsible server or sharded entity, which replies directly to the sender. This actor is
 * stateless and never blocks.
 */
public final class AdminActor {
    /** Commands are sent only within a node. */
    public sealed interface Command {}

    public record ForwardToVm(
            VmName vm, VmInput.Request input, AuditRecord audit, ActorRef<Reply<VmState>> replyTo)
            implements Command {}

    public record GetVmState(VmName vm, ActorRef<VmEntity.CurrentState> replyTo)
            implements Command {}

    public record ForwardToServer(
            ServerName server,
            ServerInput.Request input,
            AuditRecord audit,
            ActorRef<Reply<ServerState>> replyTo)
            implements Command {}

    public record ForwardToCluster(
            ClusterInput.Request input, AuditRecord audit, ActorRef<Reply<ClusterState>> replyTo)
            implements Command {}

    public record ForwardToSingleton<I, S>(
            Singleton<I, ?, S> singleton, SingletonEntity.Request<I, S> request)
            implements Command {}

    public record QueryServer(ServerName server, ServerNode.Message query) implements Command {}

    private final ClusterSharding sharding;
    private final NodeVersions versions;
    private final ToIntFunction<Object> requiredVersionOf;
    private final BiConsumer<ServerName, ServerNode.Message> sendToServerNode;

    private AdminActor(
            ClusterSharding sharding,
            NodeVersions versions,
            ToIntFunction<Object> requiredVersionOf,
            BiConsumer<ServerName, ServerNode.Message> sendToServerNode) {
        this.sharding = sharding;
        this.versions = versions;
        this.requiredVersionOf = requiredVersionOf;
        this.sendToServerNode = sendToServerNode;
    }

    public static Behavior<Command> create(
            NodeVersions versions,
            ToIntFunction<Object> requiredVersionOf,
            BiConsumer<ServerName, ServerNode.Message> sendToServerNode) {
        return Behaviors.supervise(
                        Behaviors.<Command>setup(context ->
                                Behaviors.receiveMessage(
                                        new AdminActor(
                                                        ClusterSharding.get(context.getSystem()),
                                                        versions,
                                                        requiredVersionOf,
                                                        sendToServerNode)
                                                ::forward)))
                .onFailure(SupervisorStrategy.resume());
    }

    private Behavior<Command> forward(Command command) {
        switch (command) {
            case ForwardToVm(var vm, var input, var audit, var replyTo)
                    when checkVersionOrReject(input, replyTo) -> {
                var request = new VmEntity.Request(input, replyTo);
                sharding.entityRefFor(VmEntity.KEY, vm.value())
                        .tell(new VmEntity.AuditedRequest(audit, request));
            }
            case ForwardToServer(var server, var input, var audit, var replyTo)
                    when checkVersionOrReject(input, replyTo) -> {
                var request = new ServerEntity.Request(input, replyTo);
                sharding.entityRefFor(ServerEntity.KEY, server.value())
                        .tell(new ServerEntity.AuditedRequest(audit, request));
            }
            case ForwardToCluster(var input, var audit, var replyTo)
                    when checkVersionOrReject(input, replyTo) -> {
                var request = new ClusterEntity.Request(input, replyTo);
                sharding.entityRefFor(ClusterEntity.KEY, ClusterEntity.ID)
                        .tell(new ClusterEntity.AuditedRequest(audit, request));
            }
            case ForwardToSingleton<?, ?>(var singleton, var request)
                    when checkVersionOrReject(request.input(), request.replyTo()) ->
                    sharding.entityRefFor(
                                    SingletonEntity.typeKey(singleton.region()), singleton.id())
                            .tell(request);
            case ForwardToVm _,
                    ForwardToServer _,
                    ForwardToCluster _,
                    ForwardToSingleton<?, ?>
                            _ -> {} // The version check has already sent a rejection.
            case GetVmState(var vm, var replyTo) ->
                    sharding.entityRefFor(VmEntity.KEY, vm.value())
                            .tell(new VmEntity.GetState(replyTo));
            case QueryServer(var server, var query) -> sendToServerNode.accept(server, query);
        }
        return Behaviors.same();
    }

    /**
     * Returns whether the cluster version allows the input, and replies with a rejection if it does
     * not.
     */
    private <S> boolean checkVersionOrReject(Object input, ActorRef<Reply<S>> replyTo) {
        var refusal = versions.featureUnavailableReason(requiredVersionOf.applyAsInt(input));
        refusal.ifPresent(reason -> replyTo.tell(Reply.conflict(reason)));
        return refusal.isEmpty();
    }
}
