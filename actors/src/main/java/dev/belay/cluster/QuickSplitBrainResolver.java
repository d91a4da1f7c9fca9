package dev.belay.cluster;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.Props;
import org.apache.pekko.cluster.Cluster;
import org.apache.pekko.cluster.ClusterEvent;
import org.apache.pekko.cluster.DowningProvider;
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.UniqueAddress;
import org.apache.pekko.cluster.sbr.DowningStrategy;
import org.apache.pekko.cluster.sbr.KeepMajority;
import org.apache.pekko.cluster.sbr.SplitBrainResolverBase;
import org.apache.pekko.cluster.sbr.SplitBrainResolverSettings;
import org.apache.pekko.remote.artery.ThisActorSystemQuarantinedEvent;
import scala.Option;
import scala.collection.immutable.Set;
import scala.concurrent.duration.FiniteDuration;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Runs Pekko's keep-majority strategy (safety rule 17) whenever {@code GossipPacer} asks for it,
 * which is every 100 ms while a member is unreachable.
 *
 * <p>There are three exceptions to the strategy. A node is not downed if it is reachable from the
 * majority side ({@link PartitionView}). A minority side that hosts VMs waits instead of downing
 * itself ({@link PartitionWorkload}, {@link MinorityWaitPolicy}). Decisions are postponed while an
 * unreachable server is reconnecting ({@link ReconnectingServers}).
 */
public final class QuickSplitBrainResolver extends DowningProvider {
    private final ActorSystem system;
    private final SplitBrainResolverSettings settings;

    public QuickSplitBrainResolver(ActorSystem system) {
        this.system = system;
        this.settings = new SplitBrainResolverSettings(system.settings().config());
    }

    @Override
    public FiniteDuration downRemovalMargin() {
        return Cluster.get(system).settings().DownRemovalMargin();
    }

    @Override
    public Option<Props> downingActorProps() {
        var cluster = Cluster.get(system);
        return Option.apply(
                Props.create(
                        Resolver.class,
                        () ->
                                new Resolver(
                                        settings.DowningStableAfter(),
                                        new KeepMajority(
                                                cluster.selfDataCenter(),
                                                settings.keepMajorityRole(),
                                                cluster.selfUniqueAddress()))));
    }

    /**
     * Handles a direct notification from another node that a member has been removed. If the member
     * is this node, it leaves the cluster as if Pekko remoting had reported a quarantine.
     */
    public static void onMemberRemoved(ActorSystem system, long uid) {
        var self = Cluster.get(system).selfUniqueAddress();
        if (self.longUid() == uid) {
            var node = new org.apache.pekko.remote.UniqueAddress(self.address(), uid);
            system.eventStream().publish(new ThisActorSystemQuarantinedEvent(node, node));
        }
    }

    static final class Resolver extends SplitBrainResolverBase {
        private static final FiniteDuration MAX_GOSSIP_DELAY =
                FiniteDuration.create(2, TimeUnit.MINUTES);

        private final Cluster cluster = Cluster.get(context().system());
        private final Optional<PartitionWorkload> partitionWorkload =
                context().system().settings().setup().get(PartitionWorkload.class);
        private final ReconnectingServers reconnectingServers =
                context().system().settings().setup().get(ReconnectingServers.class).orElseThrow();
        private final MinorityWaitPolicy waitPolicy = new MinorityWaitPolicy();
        private boolean wasSparingNodes;
        private boolean downedSelfAfterQuarantine;
        private boolean wasWaitingInMinority;
        private boolean wasPostponing;

        Resolver(FiniteDuration stableAfter, DowningStrategy strategy) {
            super(stableAfter, strategy);
        }

        @Override
        public UniqueAddress selfUniqueAddress() {
            return Cluster.get(context().system()).selfUniqueAddress();
        }

        @Override
        public String selfDc() {
            return Cluster.get(context().system()).selfDataCenter();
        }

        @Override
        public void preStart() throws Exception {
            cluster.subscribe(
                    self(),
                    ClusterEvent.initialStateAsEvents(),
                    ClusterEvent.ClusterDomainEvent.class);
            context()
                    .system()
                    .eventStream()
                    .subscribe(self(), ThisActorSystemQuarantinedEvent.class);
            super.preStart();
        }

        @Override
        public void postStop() {
            cluster.unsubscribe(self());
            context().system().eventStream().unsubscribe(self());
            super.postStop();
        }

        /**
         * Applies a decision and returns the downed nodes.
         *
         * <p>Pekko repeats a decision until the nodes are downed, so only its first occurrence is
         * logged. Pekko also reports this node's quarantine for every incoming message, so only the
         * first report is acted on.
         */
        @Override
        public Set<UniqueAddress> actOnDecision(DowningStrategy.Decision decision) {
            if (downedSelfAfterQuarantine) {
                return noNodes();
            }
            boolean mustWait = shouldWaitInMinority(decision);
            if (mustWait && !wasWaitingInMinority) {
                log().warning(
                                "quorum lost; not downing any node because VMs are on this side of the partition");
            }
            wasWaitingInMinority = mustWait;
            var downedNodes =
                    mustWait || shouldPostponeForReconnect(decision) || shouldAwaitGossip(decision)
                            ? noNodes()
                            : downUnlessReachable(decision);
            downedSelfAfterQuarantine =
                    decision == DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$
                            && downedNodes.contains(selfUniqueAddress());
            return downedNodes;
        }

        private boolean shouldPostponeForReconnect(DowningStrategy.Decision decision) {
            var reconnectingNodes =
                    CollectionConverters.asJava(strategy().unreachable()).stream()
                            .map(UniqueAddress::address)
                            .filter(this::isReconnecting)
                            .toList();
            boolean mustPostpone =
                    !reconnectingNodes.isEmpty()
                            && decision != DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$;
            if (mustPostpone && !wasPostponing) {
                log().info(
                                "not downing any node yet, because these nodes are responding again: {}",
                                reconnectingNodes);
            }
            wasPostponing = mustPostpone;
            return mustPostpone;
        }

        /** Slow nodes gossip slowly, so a brief stall can look like a lasting partition. */
        private boolean shouldAwaitGossip(DowningStrategy.Decision decision) {
            return decision != DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$
                    && stableDeadline().$plus(MAX_GOSSIP_DELAY).hasTimeLeft()
                    && reconnectingServers.isOutdated(strategy().reachability());
        }

        private boolean isReconnecting(Address node) {
            var now = Duration.ofNanos(System.nanoTime());
            return node.getHost()
                    .filter(host -> reconnectingServers.isInGracePeriod(host, now))
                    .isPresent();
        }

        private Set<UniqueAddress> downUnlessReachable(DowningStrategy.Decision decision) {
            var candidates = nodesToDown(decision);
            if (candidates.isEmpty()) {
                return super.actOnDecision(decision);
            }
            var nodes = candidates.get();
            if (nodes.isEmpty()) {
                return noNodes();
            }
            boolean spareAll = nodes.stream().allMatch(node -> shouldSpare(node, decision));
            if (spareAll && !wasSparingNodes) {
                log().warning(
                                "not downing {}: still reachable from some nodes",
                                nodes.stream().map(UniqueAddress::address).toList());
            }
            wasSparingNodes = spareAll;
            return spareAll ? noNodes() : super.actOnDecision(decision);
        }

        private static Set<UniqueAddress> noNodes() {
            return CollectionConverters.asScala(java.util.Set.<UniqueAddress>of()).toSet();
        }

        /**
         * Returns whether this side lacks a majority but should wait instead of downing itself. A
         * node stops waiting once it reconnects and is notified that the other nodes have removed
         * it.
         */
        private boolean shouldWaitInMinority(DowningStrategy.Decision decision) {
            if (decision == DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$) {
                return false;
            }
            var partition = partitionView();
            var localSide =
                    partition.localSide().stream()
                            .map(UniqueAddress::address)
                            .collect(Collectors.toSet());
            return waitPolicy.shouldWait(
                    partition.isLocalSideMajority(),
                    partitionWorkload.filter(workload -> workload.hasVmsOn(localSide)).isPresent(),
                    partitionWorkload.filter(PartitionWorkload::hasQuorum).isPresent(),
                    Duration.ofNanos(System.nanoTime()));
        }

        private PartitionView partitionView() {
            return new PartitionView(
                    selfUniqueAddress(),
                    addresses(strategy().members()),
                    addresses(strategy().membersWithRole()),
                    strategy().reachability());
        }

        /**
         * Returns the nodes that a decision would down. If Pekko cannot compute them, the result is
         * {@code Optional.empty()} and Pekko's default handling applies.
         */
        private Optional<java.util.Set<UniqueAddress>> nodesToDown(
                DowningStrategy.Decision decision) {
            try {
                return Optional.of(CollectionConverters.asJava(strategy().nodesToDown(decision)));
            } catch (IllegalStateException _) {
                return Optional.empty();
            }
        }

        /**
         * Returns whether to spare the node because it is reachable from this side (see {@link
         * PartitionView}). No node is spared if the decision downs this whole side.
         */
        private boolean shouldSpare(UniqueAddress node, DowningStrategy.Decision decision) {
            if (!decision.isIndirectlyConnected()
                    && decision != DowningStrategy.DownUnreachable$.MODULE$) {
                return false;
            }
            var partition = partitionView();
            boolean isDowningOtherNode =
                    hasDownedMember()
                            || nodesToDown(decision).stream()
                                    .flatMap(java.util.Set::stream)
                                    .anyMatch(candidate ->
                                            !partition.isReachedByMajoritySide(candidate));
            return partition.shouldSpareFromDowning(node, isDowningOtherNode);
        }

        /**
         * Returns whether any member has the status Down, for example because its node restarted
         * and is joining as a new member.
         */
        private boolean hasDownedMember() {
            return CollectionConverters.asJava(strategy().allMembersInDC()).stream()
                    .anyMatch(member -> member.status() == MemberStatus.down());
        }

        private static java.util.Set<UniqueAddress> addresses(
                scala.collection.Set<Member> members) {
            return CollectionConverters.asJava(members).stream()
                    .map(Member::uniqueAddress)
                    .collect(Collectors.toSet());
        }

        @Override
        public void down(UniqueAddress node, DowningStrategy.Decision decision) {
            if (shouldSpare(node, decision)) {
                log().info("not downing {}: still reachable from some nodes", node.address());
                return;
            }
            log().info("downing {}: {}", node.address(), decision);
            if (node.equals(selfUniqueAddress())) {
                context().system().eventStream().publish(new SelfDowned());
            }
            cluster.down(node.address());
        }
    }
}
