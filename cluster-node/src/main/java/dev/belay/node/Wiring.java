package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.Membership;
import dev.belay.cluster.NodeDirectory;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.fit.FailoverCandidates;
import dev.belay.decision.vm.fit.OutOfReach;
import dev.belay.decision.vm.state.Rights;
import dev.belay.entity.ClusterEntity;
import dev.belay.feature.drill.DrillRunner;
import dev.belay.model.LeaseTerms;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.replica.PairHeartbeats;
import dev.belay.server.DetourActor;
import dev.belay.server.DrillActor;
import dev.belay.server.FenceAgent;
import dev.belay.server.PairMail;
import dev.belay.server.ServerEntity;
import dev.belay.server.ServerNode;
import dev.belay.server.ServerSurroundings;
import dev.belay.vm.VmEntity;
import dev.belay.vm.VmSurroundings;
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
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorRefResolver;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.cluster.sharding.typed.javadsl.ClusterSharding;

/**
 * Who talks to whom: entities to entities by sharding, entities to servers by their well-known
 * path.
 */
final class Wiring implements VmSurroundings, ServerSurroundings {
    private static final Duration AGREE_TIMEOUT = Duration.ofSeconds(3);

    private final ActorSystem<?> system;
    private final NodeDirectory directory;
    private final ClusterModel model;
    private final Duration ownLeaseWait;
    private final Duration coolDown;
    private final FenceAgent fenceAgent;
    private final Optional<Duration> fenceAfterSilence;
    private final ActorRef<Membership.Message> membership;
    private final IntSupplier version;
    private final Set<VmName> decided = ConcurrentHashMap.newKeySet();
    private volatile KnownCandidates candidates = new KnownCandidates(-1, List.of());

    /**
     * @param changes how many the model had seen before
     */
    private record KnownCandidates(long changes, List<FailoverCandidates.Candidate> all) {}

    Wiring(
            ActorSystem<?> system,
            NodeDirectory directory,
            ClusterModel model,
            Duration ownLeaseWait,
            Duration coolDown,
            FenceAgent fenceAgent,
            Optional<Duration> fenceAfterSilence,
            ActorRef<Membership.Message> membership,
            IntSupplier version) {
        this.system = system;
        this.directory = directory;
        this.model = model;
        this.ownLeaseWait = ownLeaseWait;
        this.coolDown = coolDown;
        this.fenceAgent = fenceAgent;
        this.fenceAfterSilence = fenceAfterSilence;
        this.membership = membership;
        this.version = version;
    }

    @Override
    public ServerName self() {
        return directory.self();
    }

    @Override
    public long newest(String persistenceId) {
        return model.newest(persistenceId);
    }

    @Override
    public ClusterView view() {
        return model.view();
    }

    @Override
    public void decides(VmName vm, boolean here) {
        if (here) {
            decided.add(vm);
        } else {
            decided.remove(vm);
        }
    }

    /** VMs about which this node decides now. */
    Set<VmName> decided() {
        return Collections.unmodifiableSet(decided);
    }

    void wake(VmName vm) {
        ClusterSharding.get(system)
                .entityRefFor(VmEntity.KEY, vm.value())
                .tell(new VmEntity.Awake());
    }

    @Override
    public String address(ServerName server) {
        return directory.node(server).map(NodeDirectory.Node::address).orElse("");
    }

    @Override
    public CompletionStage<LeaseTerms> agree(LeaseTerms offered, boolean change) {
        if (model.cluster().terms().filter(offered::equals).isPresent()) {
            return CompletableFuture.completedFuture(offered);
        }
        return ClusterSharding.get(system)
                .entityRefFor(ClusterEntity.KEY, ClusterEntity.ID)
                .<ClusterEntity.Agreed>ask(
                        replyTo -> new ClusterEntity.Offer(offered, change, replyTo), AGREE_TIMEOUT)
                .thenApply(ClusterEntity.Agreed::terms);
    }

    @Override
    public void refuse(ServerName server, String why) {
        tellServer(server, new ServerNode.Refused(why));
    }

    /** This node's own, the cluster's and every server's: a witness is not asked for its own. */
    @Override
    public Duration longestLeaseWait() {
        var servers =
                model.servers().values().stream()
                        .flatMap(state ->
                                state instanceof ServerState.Known known
                                        ? known.server().terms().stream()
                                        : Stream.empty());
        return Stream.concat(servers, model.cluster().terms().stream())
                .map(LeaseTerms::proofWait)
                .filter(wait -> wait.compareTo(ownLeaseWait) > 0)
                .max(Comparator.naturalOrder())
                .orElse(ownLeaseWait);
    }

    @Override
    public Duration coolDown() {
        return coolDown;
    }

    @Override
    public boolean isArmed() {
        return model.cluster().disarming().isEmpty();
    }

    @Override
    public boolean isFencingInVain(ServerName server) {
        return model.isOutOfReach(server);
    }

    @Override
    public boolean answers(ServerName server) {
        return model.isReachable(server);
    }

    @Override
    public FenceAgent fenceAgent() {
        return fenceAgent;
    }

    @Override
    public boolean holdsHalves(ServerName server) {
        return model.active().values().stream().anyMatch(vm -> OutOfReach.hasHalfOn(vm, server));
    }

    @Override
    public Optional<Duration> fenceAfterSilence() {
        return fenceAfterSilence;
    }

    @Override
    public void watch(ServerName server, ActorRef<Membership.News> listener) {
        membership.tell(new Membership.Watch(server, listener));
    }

    @Override
    public void carryOut(VmName vm, VmAction action) {
        switch (action) {
            case VmAction.Reserve(var server, var epoch, var memoryMiB) ->
                    tellServerEntity(server, new ServerInput.Reserve(vm, epoch, memoryMiB));
            case VmAction.Release(var server, var upTo) ->
                    tellServerEntity(server, new ServerInput.Release(vm, upTo));
            case VmAction.AskStanding(var server, var incarnation) ->
                    tellServerEntity(server, new ServerInput.AskStanding(vm, incarnation));
            case VmAction.Order order ->
                    tellServer(order.right().server(), new ServerNode.Order(order));
            case VmAction.WakeAfter _,
                    VmAction.OutliveAfter _,
                    VmAction.SettleAfter _,
                    VmAction.InsistAfter _,
                    VmAction.OverdueAfter _,
                    VmAction.HandOverAfter _ ->
                    throw new IllegalArgumentException(
                            "Cannot route an action that the entity must handle itself: " + action);
        }
    }

    @Override
    public void carryOut(ServerAction action) {
        switch (action) {
            case ServerAction.Welcome(var admitted) ->
                    tellServer(admitted.name(), new ServerNode.Welcome(admitted));
            case ServerAction.TellClean(var server, var upTo, var fenced) ->
                    tellServer(server, new ServerNode.MustClean(upTo, fenced));
            case ServerAction.TellVm(var vm, var news) ->
                    ClusterSharding.get(system)
                            .entityRefFor(VmEntity.KEY, vm.value())
                            .tell(new VmEntity.News(news));
            case ServerAction.AwaitLease _,
                    ServerAction.CallFenceAgent _,
                    ServerAction.CallOffFenceAgent _,
                    ServerAction.AgeLoss _,
                    ServerAction.CoolDown _ ->
                    throw new IllegalArgumentException(
                            "Cannot route an action that the entity must handle itself: " + action);
        }
    }

    private void tellServerEntity(ServerName server, ServerInput input) {
        ClusterSharding.get(system)
                .entityRefFor(ServerEntity.KEY, server.value())
                .tell(new ServerEntity.News(input));
    }

    /** Lost when the server is away; every order is repeated until it is answered. */
    void tellServer(ServerName server, ServerNode.Message message) {
        directory.node(server).ifPresent(node -> server(node).tell(message));
    }

    /** Lost when the server is away; halves say again and again that they are there. */
    void tellPairs(ServerName server, PairHeartbeats.Abroad message) {
        if (version.getAsInt() == ClusterVersion.FIRST) {
            tellServer(server, PairMail.of(message));
            return;
        }
        directory
                .node(server)
                .ifPresent(node ->
                        this.<PairHeartbeats.Message>actor(
                                        node,
                                        ServerNode.ACTOR_NAME + "/" + PairHeartbeats.ACTOR_NAME)
                                .tell(message));
    }

    /** Best effort; it is repeated for as long as it matters. */
    void tellDetours(ServerName server, DetourActor.Message message) {
        directory
                .node(server)
                .ifPresent(node ->
                        this.<DetourActor.Message>actor(node, DetourActor.ACTOR_NAME)
                                .tell(message));
    }

    /**
     * Servers that may lead the guests of this one around. First those that have copies of them, as
     * they go there when they have to leave.
     */
    List<ServerName> helpers() {
        var copies =
                model.active().values().stream()
                        .filter(vm ->
                                Rights.right(vm)
                                        .filter(right -> right.server().equals(self()))
                                        .isPresent())
                        .flatMap(vm -> Rights.secondary(vm).stream())
                        .collect(Collectors.groupingBy(RunRight::server, Collectors.counting()));
        return model.view().servers().stream()
                .filter(ClusterView.ServerView::answers)
                .map(ClusterView.ServerView::name)
                .filter(server -> !server.equals(self()))
                .sorted(
                        Comparator.comparingLong(
                                (ServerName server) -> -copies.getOrDefault(server, 0L)))
                .toList();
    }

    /** VMs that this server may have to take; the same list for as long as nothing changes. */
    List<FailoverCandidates.Candidate> failoverCandidates() {
        long now = model.changes();
        if (candidates.changes() != now) {
            candidates =
                    new KnownCandidates(now, FailoverCandidates.of(self(), model.vms().values()));
        }
        return candidates.all();
    }

    /**
     * The server's actor by its path alone: whichever process of that node is up gets the message.
     */
    public ActorRef<ServerNode.Message> server(NodeDirectory.Node node) {
        return actor(node, ServerNode.ACTOR_NAME);
    }

    /** That part of each server which cuts it off for a drill. */
    DrillRunner.Servers drills() {
        return new DrillRunner.Servers() {
            @Override
            public CompletionStage<DrillActor.Consent> ask(
                    ServerName server,
                    Function<ActorRef<DrillActor.Consent>, DrillActor.Message> question) {
                return AskPattern.ask(
                        drills(server), question::apply, AGREE_TIMEOUT, system.scheduler());
            }

            @Override
            public void tell(ServerName server, DrillActor.Message order) {
                drills(server).tell(order);
            }

            private ActorRef<DrillActor.Message> drills(ServerName server) {
                return actor(directory.node(server).orElseThrow(), DrillActor.ACTOR_NAME);
            }
        };
    }

    private <M> ActorRef<M> actor(NodeDirectory.Node node, String name) {
        return ActorRefResolver.get(system)
                .resolveActorRef(
                        "pekko://%s@%s:%d/user/%s"
                                .formatted(system.name(), node.address(), node.port(), name));
    }
}
