package dev.belay.cluster.beacon;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.ReconnectingServers;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.ActorSelection;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.ClusterHeartbeatReceiver;
import org.apache.pekko.cluster.ClusterHeartbeatSender;
import org.apache.pekko.cluster.InternalClusterAction;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.UniqueAddress;
import org.apache.pekko.remote.DefaultFailureDetectorRegistry;

/**
 * Monitors every member of the Pekko cluster by the rules of {@link MemberHealth}. It replaces
 * Pekko's own heartbeat sender, whose messages cost about a hundred times as much as a beacon.
 */
public final class MemberMonitor {
    /** The members take turns, so that the cost does not grow with their number. */
    private static final int TICKS_PER_ROUTINE_CHECK = 25;

    private static final int TICKS_PER_CHECK_WHILE_STARVED = 150;

    private static final int TICKS_PER_CHECK_OF_REPORTED_MEMBER = 5;

    private final NodeDirectory nodes;
    private final Beacons beacons;
    private final Cluster cluster;
    private final ActorRef heartbeats;
    private final ActorSelection clusterDaemon;
    private final long maxSilence;
    private final ReconnectingServers reconnectingServers;
    private final Set<UniqueAddress> replied = ConcurrentHashMap.newKeySet();
    private volatile Set<Long> unreachableUids = Set.of();

    // Used only by the beacon thread.
    private Map<UniqueAddress, MemberHealth> healthByMember = Map.of();
    private long ticks;
    private long checks;

    private MemberMonitor(ExtendedActorSystem system, NodeDirectory nodes, Beacons beacons) {
        this.nodes = nodes;
        this.beacons = beacons;
        cluster = Cluster.get(system);
        reconnectingServers =
                system.settings().setup().get(ReconnectingServers.class).orElseThrow();
        clusterDaemon = system.actorSelection(GossipPacer.CLUSTER_DAEMON);
        maxSilence =
                1
                        + cluster.settings()
                                .FailureDetectorConfig()
                                .getDuration("acceptable-heartbeat-pause")
                                .dividedBy(Beacons.INTERVAL);
        heartbeats =
                system.systemActorOf(
                        Props.create(Heartbeats.class, () -> new Heartbeats(replied))
                                .withDispatcher(cluster.settings().UseDispatcher()),
                        "member-heartbeats");
    }

    public static MemberMonitor start(
            ExtendedActorSystem system, NodeDirectory nodes, Beacons beacons) {
        var monitor = new MemberMonitor(system, nodes, beacons);
        system.registerOnTermination(beacons.onTick(monitor::tick));
        monitor.reconnectingServers.setCurrentReachability(monitor::reachesAgain);
        GossipPacer.start(system);
        return monitor;
    }

    /** Returns the UID of this node's actor system, or 0 once it has left the cluster. */
    public long ownUid() {
        return cluster.isTerminated() ? 0 : cluster.selfUniqueAddress().longUid();
    }

    public Set<Long> unreachableUids() {
        return unreachableUids;
    }

    private void tick() {
        var state = cluster.state();
        boolean isStarved = beacons.isStarved(nodes.self());
        boolean isRoutineCheck =
                ++ticks % (isStarved ? TICKS_PER_CHECK_WHILE_STARVED : TICKS_PER_ROUTINE_CHECK)
                        == 0;
        boolean checksReports =
                isStarved ? isRoutineCheck : ticks % TICKS_PER_CHECK_OF_REPORTED_MEMBER == 0;
        long turn =
                isRoutineCheck
                        ? Math.floorMod(ownUid() + checks++, Math.max(1, healthByMember.size()))
                        : -1;
        var updated = new HashMap<UniqueAddress, MemberHealth>();
        var reconnecting = new HashSet<String>();
        var unreachable = new HashSet<Long>();
        boolean hasChanged = false;
        for (var member : state.getMembers()) {
            if (!member.uniqueAddress().equals(cluster.selfUniqueAddress())) {
                // A member is downed only once no node reaches it, so check what others report.
                boolean isCheckDue =
                        updated.size() == turn
                                || (checksReports && state.unreachable().contains(member));
                var health = check(member, isCheckDue, isStarved);
                updated.put(member.uniqueAddress(), health);
                if (health.isReconnecting()) {
                    member.address().getHost().ifPresent(reconnecting::add);
                }
                if (health.silence() > maxSilence) {
                    unreachable.add(member.uniqueAddress().longUid());
                }
                hasChanged |= publish(member.address(), health.silence() <= maxSilence);
            }
        }
        healthByMember = updated;
        unreachableUids = unreachable;
        reconnectingServers.setHeardByBeacons(reconnecting);
        if (hasChanged) {
            clusterDaemon.tell(
                    InternalClusterAction.ReapUnreachableTick$.MODULE$, ActorRef.noSender());
        }
    }

    private MemberHealth check(Member member, boolean isCheckDue, boolean isStarved) {
        var id = member.uniqueAddress();
        var health =
                healthByMember
                        .getOrDefault(id, MemberHealth.INITIAL)
                        .afterTick(
                                beacons.contactWith(id), replied.remove(id), isCheckDue, isStarved);
        if (health.shouldSendHeartbeat()) {
            heartbeats.tell(member.address(), ActorRef.noSender());
        }
        return health;
    }

    private boolean reachesAgain(UniqueAddress observer, UniqueAddress subject) {
        var unreachable =
                observer.equals(cluster.selfUniqueAddress())
                        ? Optional.of(unreachableUids)
                        : beacons.unreachableFrom(observer);
        return unreachable.filter(uids -> !uids.contains(subject.longUid())).isPresent();
    }

    private boolean publish(Address member, boolean isAvailable) {
        var registry = (DefaultFailureDetectorRegistry<Address>) cluster.failureDetector();
        registry.heartbeat(member); // Creates the detector if necessary.
        var detector = registry.failureDetector(member);
        return detector.isDefined() && ((MemberFailureDetector) detector.get()).update(isAvailable);
    }

    /** Sends the heartbeats, because opening a connection would hold up the beacon thread. */
    private static final class Heartbeats extends AbstractActor {
        private final Set<UniqueAddress> replied;

        Heartbeats(Set<UniqueAddress> replied) {
            this.replied = replied;
        }

        @Override
        public AbstractActor.Receive createReceive() {
            return receiveBuilder()
                    .match(Address.class, this::send)
                    .match(
                            ClusterHeartbeatSender.HeartbeatRsp.class,
                            reply -> replied.add(reply.from()))
                    .build();
        }

        private void send(Address member) {
            var heartbeat =
                    new ClusterHeartbeatSender.Heartbeat(
                            Cluster.get(getContext().getSystem()).selfAddress(),
                            0,
                            System.nanoTime());
            getContext()
                    .actorSelection(ClusterHeartbeatReceiver.path(member))
                    .tell(heartbeat, getSelf());
        }
    }
}
