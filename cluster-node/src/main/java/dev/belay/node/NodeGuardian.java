package dev.belay.node;

import dev.belay.admin.AdminActor;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.cluster.liveness.ServerFailureDetector;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.cluster.version.NodeVersions;
import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.feature.drill.DrillMarker;
import dev.belay.model.Incarnation;
import dev.belay.persistence.kryo.KryoSerializer;
import dev.belay.persistence.raft.JournalExtension;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.network.KernelIsolation;
import dev.belay.qemu.site.Standbys;
import dev.belay.replica.EpochFloorStore;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairHeartbeats;
import dev.belay.replica.ReplicaStatus;
import dev.belay.server.DrillActor;
import dev.belay.server.FenceAgent;
import dev.belay.server.IncarnationFile;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerHealth;
import dev.belay.server.ServerNode;
import dev.belay.server.UplinkFailoverActor;
import dev.belay.server.Uplinks;
import dev.belay.vm.VmEntity;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityRef;
import org.apache.pekko.cluster.sharding.typed.javadsl.EntityTypeKey;

/**
 * The root actor of a node. It starts failure detection and the entities, which are the sharded
 * actors that make decisions for VMs, servers and the cluster. On a server, it also starts the
 * actors that run VMs.
 */
final class NodeGuardian {
    /** The guardian gets no messages. */
    enum Message {}

    /**
     * The services that a server needs to run VMs. A witness has none.
     *
     * @param epochFloors stores a lower bound on each VM's epoch, so that the server rejects
     *     outdated start commands
     */
    record ServerServices(
            Hypervisor hypervisor,
            CompletionStage<List<ReplicaStatus>> existingReplicas,
            LeaseRenewer leaseRenewer,
            IncarnationFile incarnationFile,
            EpochFloorStore epochFloors,
            Uplinks uplinks,
            BulkQueue bulkQueue,
            Optional<Standbys> standbys) {}

    private static final Duration UPLINK_POLL_INTERVAL = Duration.ofSeconds(1);

    /** The handles through which the rest of the node reaches the actors. */
    record Actors(Wiring wiring, ActorRef<AdminActor.Command> admin, NodeVersions versions) {}

    private NodeGuardian() {}

    /**
     * Creates the guardian.
     *
     * @param caughtUp completes once the model is current. No VM or server entity starts here
     *     before that.
     * @param actorsStarted is completed once the actors have been spawned
     */
    static Behavior<Message> create(
            NodeSettings settings,
            ClusterModel model,
            CompletionStage<Void> caughtUp,
            Beacons beacons,
            FenceAgent fenceAgent,
            DisarmCountdown disarmCountdown,
            Optional<ServerServices> serverServices,
            CompletableFuture<Actors> actorsStarted) {
        return Behaviors.setup(context -> {
            var failureDetector =
                    context.spawn(
                            ServerFailureDetector.create(
                                    settings.nodeDirectory(),
                                    settings.livenessTimeouts(),
                                    settings.simultaneousFailureWindow(),
                                    settings.livenessPorts(),
                                    beacons,
                                    model),
                            "membership");
            var wiring =
                    new Wiring(
                            context.getSystem(),
                            settings.nodeDirectory(),
                            model,
                            feature ->
                                    feature.isAvailableAt(
                                            JournalExtension.get(context.getSystem())
                                                    .journal()
                                                    .clusterVersion()),
                            settings.leaseTerms().expiryWait(),
                            settings.duration("calm.cool-down"),
                            fenceAgent,
                            settings.silenceBeforeFencing(),
                            failureDetector);
            new EntityRegions(context.getSystem(), settings, model, caughtUp, beacons)
                    .init(wiring, disarmCountdown);
            serverServices.ifPresent(services -> {
                spawnServerNode(context, settings, wiring, services);
                spawnUplinkFailover(context, settings, wiring, services.uplinks());
                context.spawn(
                        DrillActor.create(
                                new DrillMarker(settings.runDir())
                                        .marking(
                                                new KernelIsolation(() ->
                                                        otherNodeAddresses(
                                                                settings.nodeDirectory())))),
                        DrillActor.ACTOR_NAME);
            });
            var system = context.getSystem();
            var versions =
                    new NodeVersions(
                            system,
                            settings.nodeDirectory(),
                            JournalExtension.get(system).journal()::clusterVersion);
            var admin =
                    context.spawn(
                            AdminActor.create(
                                    versions,
                                    input -> KryoSerializer.codec(system).requiredVersion(input),
                                    wiring::tellServerActor),
                            "admin");
            actorsStarted.complete(new Actors(wiring, admin, versions));
            return Behaviors.empty();
        });
    }

    private static List<String> otherNodeAddresses(NodeDirectory nodeDirectory) {
        return nodeDirectory.nodes().stream()
                .filter(node -> !node.name().equals(nodeDirectory.self()))
                .map(node -> HostAddress.withoutBrackets(node.address()))
                .toList();
    }

    private static void spawnServerNode(
            ActorContext<Message> context,
            NodeSettings settings,
            Wiring wiring,
            ServerServices services) {
        var sharding = ClusterSharding.get(context.getSystem());
        var self = settings.self();
        var slowPeers = new SlowPeerDetection(settings, wiring::view);
        var serverNode =
                context.spawn(
                        ServerNode.create(
                                new ServerNode.Dependencies(
                                        services.hypervisor(),
                                        services.existingReplicas(),
                                        services.leaseRenewer(),
                                        services.incarnationFile(),
                                        services.epochFloors(),
                                        settings.bootId(),
                                        settings.vmMemoryCapacityMiB(),
                                        settings.maxConcurrentStarts(),
                                        settings.leaseTerms(),
                                        join ->
                                                entityRef(
                                                                sharding,
                                                                ServerEntity.KEY,
                                                                self.name().value())
                                                        .tell(
                                                                new ServerEntity.Join(
                                                                        join,
                                                                        self.address(),
                                                                        settings
                                                                                        .shouldChangeLeaseTerms()
                                                                                && !isAdmitted(
                                                                                        services))),
                                        incarnation ->
                                                entityRef(
                                                                sharding,
                                                                ServerEntity.KEY,
                                                                self.name().value())
                                                        .tell(
                                                                new ServerEntity.DeliverInput(
                                                                        new ServerInput.SignedOff(
                                                                                incarnation))),
                                        (vm, input) -> {
                                            if (slowPeers.shouldForward(input)) {
                                                entityRef(sharding, VmEntity.KEY, vm.value())
                                                        .tell(
                                                                new VmEntity.DeliverInput(
                                                                        forClusterVersion(
                                                                                input, wiring)));
                                            }
                                        },
                                        onPeerLost ->
                                                PairHeartbeats.create(
                                                        settings.lockstepHeartbeatTimeout(),
                                                        services.leaseRenewer(),
                                                        services.hypervisor().pairs(),
                                                        wiring::tellHeartbeatActor,
                                                        onPeerLost),
                                        ServerHealth.create(
                                                new ServerHealth.Dependencies(
                                                        Sensors.of(
                                                                settings,
                                                                services.uplinks(),
                                                                slowPeers),
                                                        settings.duration("calm.cool-down"),
                                                        wiring::failoverCandidates,
                                                        services.hypervisor().inspector()
                                                                ::recheckEligibility,
                                                        input ->
                                                                entityRef(
                                                                                sharding,
                                                                                ServerEntity.KEY,
                                                                                self.name().value())
                                                                        .tell(
                                                                                new ServerEntity
                                                                                        .DeliverInput(
                                                                                        Sensors
                                                                                                .withSupportedKinds(
                                                                                                        input,
                                                                                                        wiring
                                                                                                                .supports(
                                                                                                                        ClusterFeature
                                                                                                                                .REDUNDANT_COMPONENTS)))))),
                                        SystemState.isMachineShuttingDown())),
                        ServerNode.ACTOR_NAME,
                        DispatcherSelector.defaultDispatcher());
        context.watch(serverNode);
    }

    /** Starts the actor for uplink failover, which the settings call "detour". */
    private static void spawnUplinkFailover(
            ActorContext<Message> context, NodeSettings settings, Wiring wiring, Uplinks uplinks) {
        context.spawn(
                UplinkFailoverActor.create(
                        new UplinkFailoverActor.Dependencies(
                                settings.self().name(),
                                uplinks,
                                wiring::uplinkLenderCandidates,
                                wiring::tellUplinkFailoverActor,
                                UPLINK_POLL_INTERVAL,
                                (int)
                                        settings.duration("detour.trust-after")
                                                .dividedBy(UPLINK_POLL_INTERVAL))),
                UplinkFailoverActor.ACTOR_NAME);
    }

    /**
     * A server proposes its own lease settings only until it is admitted. Otherwise two servers
     * with different settings would overwrite each other's values forever.
     */
    private static boolean isAdmitted(ServerServices services) {
        return !services.leaseRenewer().heldIncarnation().equals(Incarnation.NONE);
    }

    private static <M> EntityRef<M> entityRef(
            ClusterSharding sharding, EntityTypeKey<M> key, String id) {
        return sharding.entityRefFor(key, id);
    }

    private static VmInput forClusterVersion(VmInput input, Wiring wiring) {
        return input instanceof VmInput.SyncFailed(var primary, var secondary, var reason, _)
                        && !wiring.supports(ClusterFeature.DECLINED_COPIES)
                ? new VmInput.SyncFailed(primary, secondary, reason)
                : input;
    }
}
