package dev.belay.cluster.beacon;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.AbstractActorWithTimers;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.ClusterEvent;
import org.apache.pekko.cluster.InternalClusterAction;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.sbr.SplitBrainResolver;

/**
 * Speeds up Pekko's gossip, leader and split brain resolver while the membership changes. Their own
 * timers can therefore be slow enough for an idle cluster.
 *
 * <p>Changes travel through the leader, which takes two messages per member. Random gossip needs
 * several times as many.
 */
final class GossipPacer extends AbstractActorWithTimers {
    static final String CLUSTER_DAEMON = "/system/cluster/core/daemon";

    private static final Duration INTERVAL = Duration.ofMillis(100);

    private static final int TICKS_BETWEEN_RESENDS = 10;

    private record Tick() {}

    private final Cluster cluster = Cluster.get(getContext().getSystem());
    private final Map<Address, Long> lastSentAt = new HashMap<>();
    private long ticks;

    static void start(ExtendedActorSystem system) {
        system.systemActorOf(
                Props.create(GossipPacer.class, GossipPacer::new)
                        .withDispatcher(Cluster.get(system).settings().UseDispatcher()),
                "gossip-pacer");
    }

    @Override
    public void preStart() {
        cluster.subscribe(
                getSelf(),
                ClusterEvent.initialStateAsEvents(),
                ClusterEvent.ClusterDomainEvent.class);
    }

    @Override
    public AbstractActor.Receive createReceive() {
        return receiveBuilder()
                .match(ClusterEvent.ClusterDomainEvent.class, this::onEvent)
                .match(Tick.class, _ -> tick())
                .build();
    }

    private void onEvent(ClusterEvent.ClusterDomainEvent event) {

        if (event instanceof ClusterEvent.MemberEvent
                && !(event instanceof ClusterEvent.MemberJoined)) {
            lastSentAt.clear();
        }
        scheduleTick();
    }

    private void scheduleTick() {
        if (!getTimers().isTimerActive(Tick.class)) {
            getTimers().startSingleTimer(Tick.class, new Tick(), INTERVAL);
        }
    }

    private void tick() {
        var state = cluster.state();
        boolean isChanging = state.unreachable().nonEmpty();
        var uninformed = new ArrayList<Address>();
        for (var member : state.getMembers()) {
            isChanging |= !member.status().equals(MemberStatus.up());
            if (!state.seenBy().contains(member.address())
                    && cluster.failureDetector().isAvailable(member.address())) {
                uninformed.add(member.address());
            }
        }
        lastSentAt.keySet().retainAll(uninformed);
        if (!isChanging && uninformed.isEmpty()) {
            return;
        }
        ticks++;
        uninformed.stream()
                .filter(member ->
                        state.leader().contains(member)
                                || state.leader().contains(cluster.selfAddress()))
                .forEach(this::gossipTo);
        if (!uninformed.isEmpty() && ticks % TICKS_BETWEEN_RESENDS == 0) {
            // The leader may be out of reach.
            send(CLUSTER_DAEMON, InternalClusterAction.GossipTick$.MODULE$);
        }

        send(CLUSTER_DAEMON, InternalClusterAction.LeaderActionsTick$.MODULE$);
        send(CLUSTER_DAEMON + "/downingProvider", SplitBrainResolver.Tick$.MODULE$);
        scheduleTick();
    }

    private void gossipTo(Address member) {
        var sentAt = lastSentAt.get(member);
        if (sentAt == null || ticks - sentAt >= TICKS_BETWEEN_RESENDS) {
            lastSentAt.put(member, ticks);
            send(CLUSTER_DAEMON, new InternalClusterAction.SendGossipTo(member));
        }
    }

    private void send(String path, Object message) {
        getContext().actorSelection(path).tell(message, getSelf());
    }
}
