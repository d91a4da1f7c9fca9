package dev.belay.cluster.liveness;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.PartitionView;
import dev.belay.cluster.PartitionWorkload;
import dev.belay.cluster.ReconnectingServers;
import dev.belay.cluster.SelfDowned;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.decision.Evidence;
import dev.belay.decision.server.IsolationCheck;
import dev.belay.decision.server.ReconnectGrace;
import dev.belay.decision.server.ServerLiveness;
import dev.belay.decision.server.ServerLiveness.ConnectResult;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.VanishedServerCount;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import dev.belay.os.TimerAlignment;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.eventstream.EventStream;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.ClusterEvent;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.UniqueAddress;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Detects server failures from Pekko heartbeats and liveness probes, and notifies the server
 * entities that run on this node. Each node runs one detector, which has no persistent state.
 *
 * <p>Only this node's own observations can mark a server as lost. Reports from other nodes count
 * only as evidence that a server is alive, so a delayed report never causes fencing.
 */
public final class ServerFailureDetector extends AbstractBehavior<ServerFailureDetector.Message> {
    public sealed interface Message {}

    /**
     * Subscribes to a server's status. The listener is notified repeatedly while the server is
     * unresponsive, and once when it responds.
     */
    public record Subscribe(ServerName server, ActorRef<Notification> listener)
            implements Message {}

    record CheckServers() implements Message {}

    record MembershipChanged() implements Message {}

    record ProbeCompleted(
            ServerName server,
            ConnectResult nodeResult,
            ConnectResult watchdogResult,
            Optional<LivenessPort.StatusReply> status)
            implements Message {}

    public sealed interface Notification {}

    /**
     * The server has responded to this node again, or for the first time.
     *
     * @param incarnation the incarnation number that the server reported. It is empty if only Pekko
     *     heartbeats arrived, because they do not carry it. The listener then assumes that the
     *     incarnation is unchanged.
     */
    public record ServerResponded(ServerName server, Optional<Incarnation> incarnation)
            implements Notification {}

    /**
     * The server is unresponsive, or has been without a lease for too long.
     *
     * @param vanishedCount the number of servers that stopped responding at about the same time,
     *     including {@code server} and servers that have only just recovered
     * @param vanishedOrRespondingCount {@code vanishedCount} plus the number of other servers that
     *     still respond
     * @param processDead whether connections to the server's node process are refused
     * @param silentFor the time since anything was last received from the server
     */
    public record ServerLost(
            ServerName server,
            List<Evidence> evidence,
            int vanishedCount,
            int vanishedOrRespondingCount,
            boolean processDead,
            Duration silentFor)
            implements Notification {}

    private static final Duration CHECK_INTERVAL = Duration.ofMillis(100);

    /** Applies while every server responds or is fenced. Any change triggers a check at once. */
    private static final Duration IDLE_CHECK_INTERVAL = Duration.ofSeconds(1);

    private static final Duration REMOVAL_GRACE_PERIOD = Duration.ofSeconds(2);

    /** Combines a burst of events, and lets Pekko's view of the cluster catch up with them. */
    private static final Duration EVENT_DELAY = Duration.ofMillis(20);

    private static final String VOTER_ROLE = "voter";

    private final NodeDirectory nodeDirectory;
    private final ServerLiveness.Timeouts timeouts;
    private final Duration massFailureWindow;
    private final ClusterModel model;
    private final Cluster cluster;
    private final Beacons beacons;
    private final TimerScheduler<Message> timers;
    private final Map<ServerName, ActorRef<Notification>> listeners = new HashMap<>();

    /** The servers whose listeners must be notified as soon as the server responds. */
    private final Set<ServerName> serversWatchedForResponse = new HashSet<>();

    private final Map<ServerName, ServerLiveness> livenessByServer = new HashMap<>();
    private final Map<ServerName, UniqueAddress> lastKnownAddresses = new HashMap<>();

    /** The time at which each former member was first found missing from the member list. */
    private final Map<ServerName, Duration> absentSince = new HashMap<>();

    /** The UIDs of permanently removed members. The probe threads read this map. */
    private final Map<ServerName, Long> removedUids = new ConcurrentHashMap<>();

    private final Map<ServerName, Runnable> probeCancelers = new HashMap<>();

    private final LivenessPort.Ports ports;
    private final MissingLeaseDetector missingLeaseDetector;
    private final BrokenLinkDetector brokenLinkDetector = new BrokenLinkDetector();
    private final BooleanSupplier hasQuorum;
    private final ReconnectingServers reconnectingServers;
    private boolean selfDownedPublished;
    private TimeMark nextCheckAt = TimeMark.now();
    private ReconnectGrace reconnectGrace = ReconnectGrace.NONE;

    /**
     * Creates the actor's behavior.
     *
     * @param massFailureWindow the maximum time between two server failures that count as
     *     simultaneous
     */
    public static Behavior<Message> create(
            NodeDirectory nodeDirectory,
            ServerLiveness.Timeouts timeouts,
            Duration massFailureWindow,
            LivenessPort.Ports ports,
            Beacons beacons,
            ClusterModel model) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers ->
                        new ServerFailureDetector(
                                context,
                                timers,
                                nodeDirectory,
                                timeouts,
                                massFailureWindow,
                                ports,
                                beacons,
                                model)));
    }

    private ServerFailureDetector(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            NodeDirectory nodeDirectory,
            ServerLiveness.Timeouts timeouts,
            Duration massFailureWindow,
            LivenessPort.Ports ports,
            Beacons beacons,
            ClusterModel model) {
        super(context);
        this.beacons = beacons;
        this.timers = timers;
        context.setLoggerName(ServerFailureDetector.class);
        this.nodeDirectory = nodeDirectory;
        this.timeouts = timeouts;
        this.massFailureWindow = massFailureWindow;
        this.model = model;
        this.missingLeaseDetector = new MissingLeaseDetector(timeouts.absenceTimeout());
        this.cluster = Cluster.get(Adapter.toClassic(context.getSystem()));
        var setup = Adapter.toClassic(context.getSystem()).settings().setup();
        this.hasQuorum =
                setup.get(PartitionWorkload.class)
                        .<BooleanSupplier>map(workload -> workload::hasQuorum)
                        .orElse(() -> false);
        this.reconnectingServers = setup.get(ReconnectingServers.class).orElseThrow();
        this.ports = ports;
        if (isVoter()) {
            updateProbes();
        }
        var events =
                context.messageAdapter(
                        ClusterEvent.ClusterDomainEvent.class, _ -> new MembershipChanged());
        cluster.subscribe(
                Adapter.toClassic(events),
                ClusterEvent.initialStateAsEvents(),
                ClusterEvent.MemberEvent.class,
                ClusterEvent.ReachabilityChanged.class);
        checkWithin(CHECK_INTERVAL);
    }

    private void checkWithin(Duration delay) {
        if (!timers.isTimerActive(new CheckServers())
                || nextCheckAt.remaining().compareTo(delay) > 0) {
            nextCheckAt = TimeMark.after(delay);
            timers.startSingleTimer(new CheckServers(), delay);
        }
    }

    private boolean isInDoubt(ServerName server) {
        return (!model.isReachable(server) || serversWatchedForResponse.contains(server))
                && model.server(server).filter(ServerState.Fenced.class::isInstance).isEmpty();
    }

    private void updateProbes() {
        var servers = nodeDirectory.servers();
        var names = servers.stream().map(NodeDirectory.Node::name).collect(toSet());
        for (var probedServer : List.copyOf(probeCancelers.keySet())) {
            if (!names.contains(probedServer)) {
                Objects.requireNonNull(probeCancelers.remove(probedServer)).run();
                livenessByServer.remove(probedServer);
                listeners.remove(probedServer);
            }
        }
        for (var server : servers) {
            // Only voters judge servers. Other nodes probe just for ReconnectingServers.
            if (!isVoter() && beacons.summaryOf(server.name()).isPresent()) {
                Optional.ofNullable(probeCancelers.remove(server.name())).ifPresent(Runnable::run);
            } else if (!server.name().equals(nodeDirectory.self())
                    && (isVoter() || model.isReachable(server.name()))) {
                probeCancelers.computeIfAbsent(server.name(), _ -> startProbe(server));
            }
        }
    }

    private boolean isVoter() {
        return cluster.getSelfRoles().contains(VOTER_ROLE);
    }

    private Runnable startProbe(NodeDirectory.Node server) {
        var self = getContext().getSelf();
        return LivenessProbe.start(
                server,
                ports,
                () -> Optional.ofNullable(removedUids.get(server.name())),
                new ProbeRest(beacons, server.name(), () -> model.isReachable(server.name())),
                (nodeResult, watchdogResult, status) -> {
                    reconnectingServers.onProbeResult(
                            server.address(),
                            nodeResult,
                            status.map(LivenessPort.StatusReply::runId),
                            now().monotonic());
                    self.tell(
                            new ProbeCompleted(server.name(), nodeResult, watchdogResult, status));
                });
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onSignal(
                        PostStop.class,
                        _ -> {
                            probeCancelers.values().forEach(Runnable::run);
                            return this;
                        })
                .onAnyMessage(this::onMessage)
                .build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Subscribe(var server, var listener) -> {
                listeners.put(server, listener);
                serversWatchedForResponse.add(server);
                checkWithin(EVENT_DELAY);
            }
            case MembershipChanged() -> checkWithin(EVENT_DELAY);
            case CheckServers() -> {
                checkServers();
                checkWithin(
                        listeners.keySet().stream().anyMatch(this::isInDoubt)
                                ? CHECK_INTERVAL
                                : TimerAlignment.nextDelay(IDLE_CHECK_INTERVAL));
            }
            case ProbeCompleted probe when nodeDirectory.node(probe.server()).isEmpty() -> {
                // The result was in flight when the server left the cluster.
            }
            case ProbeCompleted(var server, var nodeResult, var watchdogResult, var status) -> {
                updateLiveness(
                        server,
                        liveness(server).withProbeResults(nodeResult, watchdogResult, now()));
                missingLeaseDetector.setLeaseMissing(
                        server,
                        status.filter(this::lacksLeaseDespiteQuorum).isPresent(),
                        now().monotonic());
                status.ifPresent(reply ->
                        notifyRespondedIfWatched(server, Optional.of(reply.incarnation())));
                if (nodeResult != ConnectResult.RESPONDED) {
                    checkWithin(listeners.containsKey(server) ? Duration.ZERO : CHECK_INTERVAL);
                }
            }
        }
        return this;
    }

    private void checkServers() {
        // Publish SelfDowned if another node has downed this node. A node that downs itself has
        // already published that event.
        if (!selfDownedPublished && cluster.selfMember().status() == MemberStatus.down()) {
            selfDownedPublished = true;
            getContext()
                    .getSystem()
                    .eventStream()
                    .tell(new EventStream.Publish<>(new SelfDowned()));
        }
        if (cluster.selfMember().status() != MemberStatus.up()) {
            return;
        }
        updateProbes();
        trackRemovedMembers();
        var directlyReachable = new HashSet<ServerName>();
        var responding = new HashSet<ServerName>();
        for (var member : cluster.state().getMembers()) {
            if (isUp(member)) {
                boolean unreachable = isUnreachableFromSelf(member);
                if (!unreachable) {
                    member.address().getHost().ifPresent(reconnectingServers::onHeartbeat);
                }
                nameOf(member)
                        .ifPresent(name -> {
                            if (!unreachable) {
                                directlyReachable.add(name);
                            }
                            if (!unreachable || isReachedByMajoritySide(member)) {
                                responding.add(name);
                            }
                        });
            }
        }
        model.updateReachability(directlyReachable, responding);
        model.updateBrokenLinks(
                brokenLinkDetector.update(
                        observersByUnreachableNode(), responding, now().monotonic()));
        directlyReachable.forEach(server -> notifyRespondedIfWatched(server, Optional.empty()));
        for (var server : nodeDirectory.servers()) {
            var name = server.name();
            updateLiveness(
                    name, liveness(name).withHeartbeatStatus(responding.contains(name), now()));
        }
        boolean isIsolated =
                IsolationCheck.isIsolated(
                        hasQuorum.getAsBoolean(),
                        livenessByServer.entrySet().stream()
                                .filter(entry -> !beacons.isExcused(entry.getKey()))
                                .map(Map.Entry::getValue)
                                .toList());
        reconnectGrace = reconnectGrace.update(isIsolated, now().monotonic());
        boolean mayBeNetworkOutage =
                isIsolated || reconnectGrace.isActive(now().monotonic(), massFailureWindow);
        nodeDirectory.servers().forEach(server -> notifyIfLost(server.name(), mayBeNetworkOutage));
    }

    /**
     * Records the members that the cluster has removed. Their nodes can rejoin only as new members.
     * A removal counts only after a grace period, because Pekko also reports all members as removed
     * when the local node shuts down.
     */
    private void trackRemovedMembers() {
        var currentMembers = new HashMap<ServerName, UniqueAddress>();
        for (var member : cluster.state().getMembers()) {
            nameOf(member).ifPresent(name -> currentMembers.put(name, member.uniqueAddress()));
        }
        lastKnownAddresses.putAll(currentMembers);
        absentSince.keySet().removeAll(currentMembers.keySet());
        removedUids.keySet().removeAll(currentMembers.keySet());
        var now = now().monotonic();
        lastKnownAddresses.forEach((name, member) -> {
            var firstAbsentAt =
                    currentMembers.containsKey(name)
                            ? now
                            : absentSince.computeIfAbsent(name, _ -> now);
            if (now.minus(firstAbsentAt).compareTo(REMOVAL_GRACE_PERIOD) > 0) {
                removedUids.put(name, member.longUid());
            }
        });
    }

    private static boolean isUp(Member member) {
        return member.status() == MemberStatus.up() || member.status() == MemberStatus.weaklyUp();
    }

    /**
     * Uses only this node's own observation. Pekko's unreachable set is unsuitable, because it also
     * includes members that only some other node cannot reach.
     */
    private boolean isUnreachableFromSelf(Member member) {
        return !cluster.readView()
                .reachability()
                .isReachable(cluster.selfUniqueAddress(), member.uniqueAddress());
    }

    private Map<ServerName, Set<ServerName>> observersByUnreachableNode() {
        var observersByNode = new HashMap<ServerName, Set<ServerName>>();
        CollectionConverters.asJava(
                        cluster.readView().reachability().observersGroupedByUnreachable())
                .forEach((unreachableNode, observers) ->
                        nameOf(unreachableNode)
                                .ifPresent(node ->
                                        observersByNode.put(
                                                node,
                                                CollectionConverters.asJava(observers).stream()
                                                        .flatMap(observer ->
                                                                nameOf(observer).stream())
                                                        .collect(toSet()))));
        return observersByNode;
    }

    /**
     * Returns whether other nodes on the majority side can reach the member. Such a member counts
     * as responding: only its link to this node is broken, and it can still renew its lease.
     */
    private boolean isReachedByMajoritySide(Member member) {
        var members = new HashSet<UniqueAddress>();
        var voters = new HashSet<UniqueAddress>();
        for (var peer : cluster.state().getMembers()) {
            if (isUp(peer)) {
                members.add(peer.uniqueAddress());
                if (peer.hasRole(VOTER_ROLE)) {
                    voters.add(peer.uniqueAddress());
                }
            }
        }
        return new PartitionView(
                        cluster.selfUniqueAddress(),
                        members,
                        voters,
                        cluster.readView().reachability(),
                        this::reportsUnreachable)
                .isReachedByMajoritySide(member.uniqueAddress());
    }

    private boolean reportsUnreachable(UniqueAddress observer, UniqueAddress subject) {
        return beacons.unreachableFrom(observer).orElse(Set.of()).contains(subject.longUid());
    }

    private boolean lacksLeaseDespiteQuorum(LivenessPort.StatusReply status) {
        return status.remainingLeaseMillis() == 0
                && hasQuorum.getAsBoolean()
                && model.server(status.name()).flatMap(ServerState::asLive).isPresent();
    }

    private void notifyRespondedIfWatched(ServerName server, Optional<Incarnation> incarnation) {
        var listener = listeners.get(server);
        if (listener != null
                && serversWatchedForResponse.contains(server)
                && detectLoss(server).isEmpty()
                && serversWatchedForResponse.remove(server)) {
            listener.tell(new ServerResponded(server, incarnation));
        }
    }

    private void notifyIfLost(ServerName server, boolean mayBeNetworkOutage) {
        var listener = listeners.get(server);
        if (listener != null && (isSuspect(server) || !mayBeNetworkOutage)) {
            detectLoss(server)
                    .ifPresent(notification -> {
                        serversWatchedForResponse.add(server);
                        listener.tell(notification);
                    });
        }
    }

    private Optional<ServerLost> detectLoss(ServerName server) {
        var now = now().monotonic();
        var liveness = isSuspect(server) ? liveness(server).markedAsSeenUp() : liveness(server);
        var verdict = liveness.evaluate(now, hasVms(server), timeouts);
        boolean leaseOverdue = missingLeaseDetector.hasTimedOut(server, now);
        if (!leaseOverdue && !(verdict instanceof ServerLiveness.Verdict.Lost)) {
            return Optional.empty();
        }
        var observer = nodeDirectory.self().value();
        var evidence = new ArrayList<>(liveness.evidence(server, observer));
        if (leaseOverdue) {
            evidence.add(
                    new Evidence(
                            Instant.now(),
                            observer,
                            "%s is responding but has had no lease for %d s"
                                    .formatted(server, timeouts.absenceTimeout().toSeconds())));
        }
        var serverCounts =
                VanishedServerCount.of(
                        server, livenessByServer, model.servers(), now, massFailureWindow);
        return Optional.of(
                new ServerLost(
                        server,
                        evidence,
                        serverCounts.vanished(),
                        serverCounts.total(),
                        verdict instanceof ServerLiveness.Verdict.Lost lostVerdict
                                && lostVerdict.isProcessDead(),
                        liveness.silenceDuration(now)));
    }

    /** Returns whether the cluster log already marks the server as suspected of having failed. */
    private boolean isSuspect(ServerName server) {
        return model.server(server).filter(ServerState.Suspect.class::isInstance).isPresent();
    }

    private boolean hasVms(ServerName server) {
        return model.server(server)
                .flatMap(ServerState::asLive)
                .filter(live -> !live.reservations().isEmpty())
                .isPresent();
    }

    private ServerLiveness liveness(ServerName server) {
        return livenessByServer.computeIfAbsent(server, _ -> ServerLiveness.initial(now()));
    }

    private void updateLiveness(ServerName server, ServerLiveness liveness) {
        livenessByServer.put(server, liveness);
    }

    private static ServerLiveness.Moment now() {
        return new ServerLiveness.Moment(Duration.ofNanos(System.nanoTime()), Instant.now());
    }

    private Optional<ServerName> nameOf(Member member) {
        return nameOf(member.uniqueAddress());
    }

    private Optional<ServerName> nameOf(UniqueAddress node) {
        return node.address()
                .getHost()
                .flatMap(nodeDirectory::nodeAt)
                .map(NodeDirectory.Node::name);
    }
}
