package dev.belay.cluster.beacon;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Set;
import org.apache.pekko.actor.AbstractActor;
import org.apache.pekko.actor.AbstractActorWithTimers;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.ClusterEvent;
import org.apache.pekko.cluster.InternalClusterAction;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.sbr.SplitBrainResolver;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Speeds up Pekko's gossip, leader and split brain resolver while the membership changes. Their own
 * timers can therefore be slow enough for an idle cluster.
 */
final class GossipPacer extends AbstractActorWithTimers {
    static final String CLUSTER_DAEMON = "/system/cluster/core/daemon";

    private static final Duration INTERVAL = Duration.ofMillis(100);

    private record Tick() {}

    private final Cluster cluster = Cluster.get(getContext().getSystem());
    private final GossipSchedule schedule = new GossipSchedule();
    private Set<Reachability.Record> lastReports = Set.of();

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
        if (event instanceof ClusterEvent.MemberJoined) {
            schedule.onMemberJoining();
        } else if (event instanceof ClusterEvent.MemberEvent) {
            schedule.onMemberChanged();
        } else if (event instanceof ClusterEvent.ReachabilityChanged changed) {
            // Pekko also publishes this event when it merely receives the same reports again.
            var reports = Set.copyOf(CollectionConverters.asJava(changed.reachability().records()));
            if (!reports.equals(lastReports)) {
                lastReports = reports;
                schedule.onReachabilityChanged();
            }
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
        var self = describe(cluster.selfMember(), state);
        boolean isChanging = state.unreachable().nonEmpty();
        boolean awaitsDowning = false;
        var uninformed = new ArrayList<GossipSchedule.Node>();
        for (var member : state.getMembers()) {
            isChanging |= !isUp(member);
            awaitsDowning |= isUp(member) && state.unreachable().contains(member);
            var peer = describe(member, state);
            if (!state.seenBy().contains(member.address())
                    && cluster.failureDetector().isAvailable(member.address())
                    && GossipSchedule.isResponsible(self, peer)) {
                uninformed.add(peer);
            }
        }
        for (var recipient : schedule.nextRecipients(self, uninformed, awaitsDowning)) {
            send(CLUSTER_DAEMON, new InternalClusterAction.SendGossipTo(recipient));
        }
        // Only the leader acts on these ticks, and a node that has been downed.
        boolean mustAct = isChanging && (self.isLeader() || !isUp(cluster.selfMember()));
        if (mustAct) {
            send(CLUSTER_DAEMON, InternalClusterAction.LeaderActionsTick$.MODULE$);
            send(CLUSTER_DAEMON + "/downingProvider", SplitBrainResolver.Tick$.MODULE$);
        }
        if (mustAct || !uninformed.isEmpty()) {
            scheduleTick();
        }
    }

    private static boolean isUp(Member member) {
        return member.status().equals(MemberStatus.up());
    }

    private static GossipSchedule.Node describe(
            Member member, ClusterEvent.CurrentClusterState state) {
        return new GossipSchedule.Node(
                member.address(),
                state.leader().contains(member.address()),
                member.hasRole("voter"));
    }

    private void send(String path, Object message) {
        getContext().actorSelection(path).tell(message, getSelf());
    }
}
