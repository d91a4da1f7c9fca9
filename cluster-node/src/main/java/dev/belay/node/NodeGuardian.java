package dev.belay.node;

import dev.belay.admin.AdminActor;
import dev.belay.cluster.ArbiterAllocation;
import dev.belay.cluster.ArbiterAllocation.Subject;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.cluster.Membership;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeVersions;
import dev.belay.cluster.Singletons;
import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.entity.ClusterEntity;
import dev.belay.entity.SingletonEntity;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.JournalExtension;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.network.KernelIsolation;
import dev.belay.replica.FloorFiles;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairHeartbeats;
import dev.belay.replica.ReplicaStatus;
import dev.belay.server.DetourActor;
import dev.belay.server.DrillActor;
import dev.belay.server.FenceAgent;
import dev.belay.server.IncarnationFile;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerHealth;
import dev.belay.server.ServerNode;
import dev.belay.server.Uplinks;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.cluster.sharding.typed.ClusterShardingSettings;
import org.apache.pekko.cluster.sharding.typed.ShardingEnvelope;
import org.apache.pekko.cluster.sharding.typed.ShardingMessageExtractor;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.cluster.sharding.typed.javadsl.Entity;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;

/**
 * The root of a node's actors: membership, the sharded entities, and on a server the server itself.
 */
final class NodeGuardian {
    /** The guardian gets no messages. */
    enum Message {}

    /** What a server has and a witness has not. */
    record ServerParts(
            Hypervisor hypervisor,
            CompletionStage<List<ReplicaStatus>> found,
            LeaseKeeper lease,
            IncarnationFile file,
            FloorFiles floors,
            Uplinks uplinks,
            BulkQueue bulk) {}

    private static final Duration LOOK_AT_UPLINKS = Duration.ofSeconds(1);

    /** How the rest of the node reaches the actors. */
    record Actors(Wiring wiring, ActorRef<AdminActor.Command> admin, NodeVersions versions) {}

    private NodeGuardian() {}

    /**
     * @param wired completed as soon as the actors are there
     */
    static Behavior<Message> create(
            NodeSettings settings,
            ClusterModel model,
            FenceAgent fenceAgent,
            DisarmCountdown disarm,
            Optional<ServerParts> server,
            CompletableFuture<Actors> wired) {
        return Behaviors.setup(context -> {
            var membership =
                    context.spawn(
                            Membership.create(
                                    settings.directory(),
                                    settings.membership(),
                                    settings.freezeWindow(),
                                    settings.lifelines(),
                                    model),
                            "membership");
            var wiring =
                    new Wiring(
                            context.getSystem(),
                            settings.directory(),
                            model,
                            settings.leaseTerms().proofWait(),
                            settings.duration("calm.cool-down"),
                            fenceAgent,
                            settings.fenceAfterSilence(),
                            membership,
                            JournalExtension.get(context.getSystem()).journal()::version);
            shard(context, settings, model, wiring, disarm);
            server.ifPresent(parts -> {
                spawnServer(context, settings, wiring, parts);
                spawnDetours(context, settings, wiring, parts.uplinks());
                context.spawn(
                        DrillActor.create(
                                new KernelIsolation(() -> addressesOfOthers(settings.directory()))),
                        DrillActor.ACTOR_NAME);
            });
            var system = context.getSystem();
            var versions =
                    new NodeVersions(
                            system,
                            settings.directory(),
                            JournalExtension.get(system).journal()::version);
            var admin =
                    context.spawn(
                            AdminActor.create(
                                    versions,
                                    input -> KryoSerializer.codec(system).needed(input),
                                    wiring::tellServer),
                            "admin");
            wired.complete(new Actors(wiring, admin, versions));
            return Behaviors.empty();
        });
    }

    private static List<String> addressesOfOthers(NodeDirectory directory) {
        return directory.nodes().stream()
                .filter(node -> !node.name().equals(directory.self()))
                .map(node -> HostAddress.alone(node.address()))
                .toList();
    }

    private static void shard(
            ActorContext<Message> context,
            NodeSettings settings,
            ClusterModel model,
            Wiring wiring,
            DisarmCountdown disarm) {
        var sharding = ClusterSharding.get(context.getSystem());
        var directory = settings.directory();
        boolean isListed = settings.roster().isPresent();
        var groups = new DeciderGroups(directory, model, isListed);
        sharding.init(
                Entity.of(
                                VmEntity.KEY,
                                entity ->
                                        VmEntity.create(
                                                new VmName(entity.getEntityId()),
                                                wiring,
                                                entity.getShard()))
                        .withMessageExtractor(groups)
                        .withAllocationStrategy(new ArbiterAllocation(directory, groups::subject))
                        .withSettings(
                                ClusterShardingSettings.create(context.getSystem())
                                        // DeciderWatch does, and remembers no VM that is stopped.
                                        .withRememberEntities(false))
                        .withRole("voter"));
        sharding.init(
                Entity.of(
                                ServerEntity.KEY,
                                entity ->
                                        ServerEntity.create(
                                                new ServerName(entity.getEntityId()), wiring))
                        .withMessageExtractor(new OneShardEach<>())
                        .withAllocationStrategy(
                                new ArbiterAllocation(
                                        directory, id -> subjectServer(model, new ServerName(id))))
                        .withRole("voter"));
        shard(
                context.getSystem(),
                directory,
                Singletons.SHARED_REGION,
                id ->
                        id.equals(ClusterEntity.ID)
                                ? ClusterEntity.create(id, disarm::left)
                                : singleton(id));
        if (isListed) {
            shard(
                    context.getSystem(),
                    directory,
                    Singletons.MEMBERS.region(),
                    NodeGuardian::singleton);
        }
    }

    /**
     * Hosts the accounts, too. Nodes of cluster version 1 cannot, so this waits until there are
     * none.
     */
    static void shardAccounts(ActorSystem<?> system, NodeDirectory directory) {
        shard(system, directory, Singletons.ACCOUNTS.region(), NodeGuardian::singleton);
    }

    private static void shard(
            ActorSystem<?> system,
            NodeDirectory directory,
            String region,
            Function<String, Behavior<ClusterEntity.Message>> entities) {
        var _ =
                ClusterSharding.get(system)
                        .init(
                                Entity.of(
                                                SingletonEntity.key(region),
                                                entity -> entities.apply(entity.getEntityId()))
                                        .withMessageExtractor(new OneShardEach<>())
                                        .withAllocationStrategy(
                                                new ArbiterAllocation(
                                                        directory,
                                                        _ -> new Subject(List.of(), true)))
                                        .withRole("voter"));
    }

    private static Behavior<ClusterEntity.Message> singleton(String id) {
        return SingletonEntity.create(
                Singletons.ALL.stream()
                        .filter(one -> one.id().equals(id))
                        .findFirst()
                        .orElseThrow());
    }

    private static Subject subjectServer(ClusterModel model, ServerName name) {
        return new Subject(
                List.of(name),
                model.server(name)
                        .filter(state ->
                                !(state instanceof ServerState.Fencing
                                        || state instanceof ServerState.Doubted))
                        .isPresent());
    }

    private static void spawnServer(
            ActorContext<Message> context,
            NodeSettings settings,
            Wiring wiring,
            ServerParts parts) {
        var sharding = ClusterSharding.get(context.getSystem());
        var self = settings.self();
        var node =
                context.spawn(
                        ServerNode.create(
                                new ServerNode.Parts(
                                        parts.hypervisor(),
                                        parts.found(),
                                        parts.lease(),
                                        parts.file(),
                                        parts.floors(),
                                        settings.bootId(),
                                        settings.memoryMiB(),
                                        settings.startsAtOnce(),
                                        settings.leaseTerms(),
                                        join ->
                                                entity(
                                                                sharding,
                                                                ServerEntity.KEY,
                                                                self.name().value())
                                                        .tell(
                                                                new ServerEntity.Join(
                                                                        join,
                                                                        self.address(),
                                                                        settings.changesTerms()
                                                                                && !isHeld(parts))),
                                        incarnation ->
                                                entity(
                                                                sharding,
                                                                ServerEntity.KEY,
                                                                self.name().value())
                                                        .tell(
                                                                new ServerEntity.News(
                                                                        new ServerInput.Leaves(
                                                                                incarnation))),
                                        (vm, news) ->
                                                entity(sharding, VmEntity.KEY, vm.value())
                                                        .tell(new VmEntity.News(news)),
                                        lost ->
                                                PairHeartbeats.create(
                                                        settings.silence(),
                                                        parts.lease(),
                                                        parts.hypervisor().pairs(),
                                                        wiring::tellPairs,
                                                        lost),
                                        ServerHealth.create(
                                                new ServerHealth.Parts(
                                                        Sensors.of(settings, parts.uplinks()),
                                                        settings.duration("calm.cool-down"),
                                                        wiring::failoverCandidates,
                                                        parts.hypervisor().look()::recheck,
                                                        told ->
                                                                entity(
                                                                                sharding,
                                                                                ServerEntity.KEY,
                                                                                self.name().value())
                                                                        .tell(
                                                                                new ServerEntity
                                                                                        .News(
                                                                                        told)))),
                                        SystemState.isStopping())),
                        ServerNode.ACTOR_NAME,
                        DispatcherSelector.defaultDispatcher());
        context.watch(node);
    }

    private static void spawnDetours(
            ActorContext<Message> context, NodeSettings settings, Wiring wiring, Uplinks uplinks) {
        context.spawn(
                DetourActor.create(
                        new DetourActor.Parts(
                                settings.self().name(),
                                uplinks,
                                wiring::helpers,
                                wiring::tellDetours,
                                LOOK_AT_UPLINKS,
                                (int)
                                        settings.duration("detour.trust-after")
                                                .dividedBy(LOOK_AT_UPLINKS))),
                DetourActor.ACTOR_NAME);
    }

    /** Once admitted it asks for no change any more: two that do would never agree. */
    private static boolean isHeld(ServerParts parts) {
        return !parts.lease().held().equals(Incarnation.NONE);
    }

    private static <M> org.apache.pekko.cluster.sharding.typed.javadsl.EntityRef<M> entity(
            ClusterSharding sharding, EntityTypeKey<M> key, String id) {
        return sharding.entityRefFor(key, id);
    }

    /** Each server is decided about where it is not itself (safety.md 25). */
    private static final class OneShardEach<M>
            extends ShardingMessageExtractor<ShardingEnvelope<M>, M> {
        @Override
        public String entityId(ShardingEnvelope<M> envelope) {
            return envelope.entityId();
        }

        @Override
        public String shardId(String entityId) {
            return entityId;
        }

        @Override
        public M unwrapMessage(ShardingEnvelope<M> envelope) {
            return envelope.message();
        }
    }
}
