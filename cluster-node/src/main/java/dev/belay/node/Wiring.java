package dev.belay.node;

import static java.util.stream.Collectors.groupingBy;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.liveness.ServerFailureDetector;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.vm.placement.FailoverCandidates;
import dev.belay.decision.vm.placement.FutileFencing;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.entity.ClusterEntity;
import dev.belay.feature.drill.DrillRunner;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.PairHeartbeats;
import dev.belay.server.DrillActor;
import dev.belay.server.FenceAgent;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerEntityEnvironment;
import dev.belay.server.ServerNode;
import dev.belay.server.UplinkFailoverActor;
import dev.belay.vm.VmEntity;
import dev.belay.vm.VmEntityEnvironment;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorRefResolver;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;

/**
 * Connects the entities to the rest of the node. An entity is the sharded actor that makes the
 * decisions for one VM or server. The node on which a VM's entity runs is that VM's coordinator.
 *
 * <p>Messages to other entities are routed through cluster sharding. Messages to a server's local
 * actors are sent to well-known actor paths.
 */
final class Wiring implements VmEntityEnvironment, ServerEntityEnvironment {
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(3);

    private final ActorSystem<?> system;
    private final NodeDirectory nodeDirectory;
    private final ClusterModel model;
    private final Predicate<ClusterFeature> isSupported;
    private final Duration localLeaseExpiryWait;
    private final Duration quarantineCoolDown;
    private final FenceAgent fenceAgent;
    private final Optional<Duration> silenceBeforeFencing;
    private final ActorRef<ServerFailureDetector.Message> failureDetector;
    private final Set<VmName> coordinatedVms = ConcurrentHashMap.newKeySet();
    private volatile CachedFailoverCandidates cachedCandidates =
            new CachedFailoverCandidates(-1, List.of());

    private record CachedFailoverCandidates(
            long changeCount, List<FailoverCandidates.Candidate> candidates) {}

    Wiring(
            ActorSystem<?> system,
            NodeDirectory nodeDirectory,
            ClusterModel model,
            Predicate<ClusterFeature> isSupported,
            Duration localLeaseExpiryWait,
            Duration quarantineCoolDown,
            FenceAgent fenceAgent,
            Optional<Duration> silenceBeforeFencing,
            ActorRef<ServerFailureDetector.Message> failureDetector) {
        this.system = system;
        this.nodeDirectory = nodeDirectory;
        this.model = model;
        this.isSupported = isSupported;
        this.localLeaseExpiryWait = localLeaseExpiryWait;
        this.quarantineCoolDown = quarantineCoolDown;
        this.fenceAgent = fenceAgent;
        this.silenceBeforeFencing = silenceBeforeFencing;
        this.failureDetector = failureDetector;
    }

    @Override
    public ServerName self() {
        return nodeDirectory.self();
    }

    @Override
    public long lastSequenceNr(String persistenceId) {
        return model.lastSequenceNr(persistenceId);
    }

    @Override
    public boolean supports(ClusterFeature feature) {
        return isSupported.test(feature);
    }

    @Override
    public ClusterView view() {
        return model.view();
    }

    @Override
    public void setCoordinatedLocally(VmName vm, boolean isOnThisNode) {
        if (isOnThisNode) {
            coordinatedVms.add(vm);
        } else {
            coordinatedVms.remove(vm);
        }
    }

    Set<VmName> coordinatedVms() {
        return Collections.unmodifiableSet(coordinatedVms);
    }

    void activateEntity(VmName vm) {
        ClusterSharding.get(system)
                .entityRefFor(VmEntity.KEY, vm.value())
                .tell(new VmEntity.Activate());
    }

    @Override
    public String address(ServerName server) {
        return nodeDirectory.node(server).map(NodeDirectory.Node::address).orElse("");
    }

    @Override
    public CompletionStage<LeaseTerms> proposeLeaseTerms(
            LeaseTerms proposedTerms, boolean replaceExisting) {
        if (model.cluster().leaseTerms().filter(proposedTerms::equals).isPresent()) {
            return CompletableFuture.completedFuture(proposedTerms);
        }
        return ClusterSharding.get(system)
                .entityRefFor(ClusterEntity.KEY, ClusterEntity.ID)
                .<ClusterEntity.LeaseTermsAgreed>ask(
                        replyTo ->
                                new ClusterEntity.ProposeLeaseTerms(
                                        proposedTerms, replaceExisting, replyTo),
                        ASK_TIMEOUT)
                .thenApply(ClusterEntity.LeaseTermsAgreed::terms);
    }

    @Override
    public void refuseAdmission(ServerName server, String reason) {
        tellServerActor(server, new ServerNode.AdmissionRefused(reason));
    }

    /**
     * Returns the longest time that any lease may take to expire, given the lease terms of this
     * node, the cluster and all servers. The terms of remote witnesses are not recorded, so they
     * are not considered.
     */
    @Override
    public Duration longestLeaseExpiryWait() {
        var serverTerms =
                model.servers().values().stream()
                        .flatMap(state ->
                                state instanceof ServerState.Registered registered
                                        ? registered.server().leaseTerms().stream()
                                        : Stream.empty());
        return Stream.concat(serverTerms, model.cluster().leaseTerms().stream())
                .map(LeaseTerms::expiryWait)
                .filter(wait -> wait.compareTo(localLeaseExpiryWait) > 0)
                .max(Comparator.naturalOrder())
                .orElse(localLeaseExpiryWait);
    }

    @Override
    public Duration quarantineCoolDown() {
        return quarantineCoolDown;
    }

    @Override
    public boolean isFailoverEnabled() {
        return model.cluster().disarmPeriod().isEmpty();
    }

    @Override
    public boolean isFencingFutile(ServerName server) {
        return model.isFencingFutile(server);
    }

    @Override
    public boolean isReachable(ServerName server) {
        return model.isReachable(server);
    }

    @Override
    public boolean isRemoved(ServerName server) {
        return model.state(Singletons.MEMBERS).formerNames().contains(server);
    }

    @Override
    public FenceAgent fenceAgent() {
        return fenceAgent;
    }

    @Override
    public ClusterShutdown clusterShutdown() {
        return model.state(Singletons.SHUTDOWN);
    }

    @Override
    public boolean needsPowerOff(ServerName server) {
        return FutileFencing.needsPowerOff(server, model.activeVms().values());
    }

    @Override
    public Optional<Duration> silenceBeforeFencing() {
        return silenceBeforeFencing;
    }

    @Override
    public void subscribe(
            ServerName server, ActorRef<ServerFailureDetector.Notification> listener) {
        failureDetector.tell(new ServerFailureDetector.Subscribe(server, listener));
    }

    @Override
    public void dispatch(VmName vm, VmAction action) {
        switch (action) {
            case VmAction.Reserve(var server, var epoch, var memoryMiB) ->
                    tellServerEntity(server, new ServerInput.Reserve(vm, epoch, memoryMiB));
            case VmAction.Release(var server, var upTo) ->
                    tellServerEntity(server, new ServerInput.Release(vm, upTo));
            case VmAction.CheckIncarnation(var server, var incarnation) ->
                    tellServerEntity(
                            server, new ServerInput.QueryIncarnationStatus(vm, incarnation));
            case VmAction.ReplicaCommand command ->
                    tellServerActor(
                            command.replicaId().server(), new ServerNode.ForwardToReplica(command));
            case VmAction.ScheduleBackOffEnd _,
                    VmAction.ScheduleDeadlineExtensionExpiry _,
                    VmAction.ScheduleFailureCountReset _,
                    VmAction.SchedulePriorityTimeout _,
                    VmAction.ScheduleSyncTimeout _,
                    VmAction.ScheduleHandOver _ ->
                    throw new IllegalArgumentException(
                            "Cannot route an action that the entity must handle itself: " + action);
        }
    }

    @Override
    public void dispatch(ServerAction action) {
        switch (action) {
            case ServerAction.NotifyAdmitted(var admittedServer) ->
                    tellServerActor(admittedServer.name(), new ServerNode.Admitted(admittedServer));
            case ServerAction.RequestCleanup(var server, var upTo, var fenced) ->
                    tellServerActor(server, new ServerNode.CleanUp(upTo, fenced));
            case ServerAction.NotifyVm(var vm, var input) ->
                    ClusterSharding.get(system)
                            .entityRefFor(VmEntity.KEY, vm.value())
                            .tell(new VmEntity.DeliverInput(input));
            case ServerAction.AwaitLeaseExpiry _,
                    ServerAction.CallFenceAgent _,
                    ServerAction.CancelFenceAgent _,
                    ServerAction.ScheduleFailureExpiry _,
                    ServerAction.ScheduleCoolDown _ ->
                    throw new IllegalArgumentException(
                            "Cannot route an action that the entity must handle itself: " + action);
        }
    }

    private void tellServerEntity(ServerName server, ServerInput input) {
        ClusterSharding.get(system)
                .entityRefFor(ServerEntity.KEY, server.value())
                .tell(new ServerEntity.DeliverInput(input));
    }

    /**
     * Sends a message that may be lost. If delivery matters, repeat it until it is acknowledged.
     */
    void tellServerActor(ServerName server, ServerNode.Message message) {
        nodeDirectory.node(server).ifPresent(node -> serverActor(node).tell(message));
    }

    /** Sends a message that may be lost. The next heartbeat makes up for a lost one. */
    void tellHeartbeatActor(ServerName server, PairHeartbeats.RemoteMessage message) {
        nodeDirectory
                .node(server)
                .ifPresent(node ->
                        this.<PairHeartbeats.Message>resolveActor(
                                        node,
                                        ServerNode.ACTOR_NAME + "/" + PairHeartbeats.ACTOR_NAME)
                                .tell(message));
    }

    /** Sends a message that may be lost. Senders repeat the message as long as it is relevant. */
    void tellUplinkFailoverActor(ServerName server, UplinkFailoverActor.Message message) {
        nodeDirectory
                .node(server)
                .ifPresent(node ->
                        this.<UplinkFailoverActor.Message>resolveActor(
                                        node, UplinkFailoverActor.ACTOR_NAME)
                                .tell(message));
    }

    /**
     * Returns the servers that can relay the traffic of this server's VMs if the local uplink
     * fails. After such a failure, each VM migrates to its secondary's server, so servers with more
     * of those secondaries come first.
     */
    List<ServerName> uplinkLenderCandidates() {
        var secondaryCounts =
                model.activeVms().values().stream()
                        .filter(vm ->
                                ReplicaIds.current(vm)
                                        .filter(replicaId -> replicaId.server().equals(self()))
                                        .isPresent())
                        .flatMap(vm -> ReplicaIds.secondary(vm).stream())
                        .collect(groupingBy(ReplicaId::server, Collectors.counting()));
        return model.view().servers().stream()
                .filter(ClusterView.ServerView::acceptsWork)
                .map(ClusterView.ServerView::name)
                .filter(server -> !server.equals(self()))
                .sorted(
                        Comparator.comparingLong(
                                (ServerName server) -> -secondaryCounts.getOrDefault(server, 0L)))
                .toList();
    }

    /**
     * Returns the VMs that could fail over to this server. The same list instance is returned until
     * the {@code ClusterModel} changes.
     */
    List<FailoverCandidates.Candidate> failoverCandidates() {
        long changeCount = model.changeCount();
        if (cachedCandidates.changeCount() != changeCount) {
            cachedCandidates =
                    new CachedFailoverCandidates(
                            changeCount, FailoverCandidates.of(self(), model.vms().values()));
        }
        return cachedCandidates.candidates();
    }

    /** Resolves a server's actor by path only, so the reference survives restarts of that node. */
    public ActorRef<ServerNode.Message> serverActor(NodeDirectory.Node node) {
        return resolveActor(node, ServerNode.ACTOR_NAME);
    }

    /**
     * Returns a gateway to each server's {@link DrillActor}, which disconnects the server to test
     * failover.
     */
    DrillRunner.DrillActorGateway drillActorGateway() {
        return new DrillRunner.DrillActorGateway() {
            @Override
            public CompletionStage<DrillActor.DrillReply> ask(
                    ServerName server,
                    Function<ActorRef<DrillActor.DrillReply>, DrillActor.Message> request) {
                return AskPattern.ask(
                        drillActor(server), request::apply, ASK_TIMEOUT, system.scheduler());
            }

            @Override
            public void tell(ServerName server, DrillActor.Message command) {
                drillActor(server).tell(command);
            }

            private ActorRef<DrillActor.Message> drillActor(ServerName server) {
                return resolveActor(
                        nodeDirectory.node(server).orElseThrow(), DrillActor.ACTOR_NAME);
            }
        };
    }

    private <M> ActorRef<M> resolveActor(NodeDirectory.Node node, String path) {
        return ActorRefResolver.get(system)
                .resolveActorRef(
                        "pekko://%s@%s:%d/user/%s"
                                .formatted(system.name(), node.address(), node.port(), path));
    }
}
