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
 * Pekko's own keep-majority strategy (safety.md 17), looked at every 100 ms: the stock provider's
 * fixed tick of a second would more than double the time until a lost node is downed. Nobody is
 * downed whom somebody on the side of the majority hears: see {@link HeardNodes}. A side without a
 * majority waits while VMs are on it: see {@link VmsHere}, {@link WaitingSide}. Nothing is decided
 * while a server that is missed is about to be heard again: see {@link ReturningServers}.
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
     * Hears from other nodes, over this node's lifeline, that they have removed a member. If it is
     * this node, it leaves as it does when the cluster's own connections bring that news.
     */
    public static void onRemoved(ActorSystem system, long uid) {
        var self = Cluster.get(system).selfUniqueAddress();
        if (self.longUid() == uid) {
            var node = new org.apache.pekko.remote.UniqueAddress(self.address(), uid);
            system.eventStream().publish(new ThisActorSystemQuarantinedEvent(node, node));
        }
    }

    static final class Resolver extends SplitBrainResolverBase {
        private final Cluster cluster = Cluster.get(context().system());
        private final Optional<VmsHere> vms =
                context().system().settings().setup().get(VmsHere.class);
        private final ReturningServers returning =
                context().system().settings().setup().get(ReturningServers.class).orElseThrow();
        private final WaitingSide waiting = new WaitingSide();
        private boolean isSparing;
        private boolean isGoing;
        private boolean isWaiting;
        private boolean isPostponing;

        Resolver(FiniteDuration stableAfter, DowningStrategy strategy) {
            super(stableAfter, strategy);
        }

        @Override
        public FiniteDuration tickInterval() {
            return FiniteDuration.create(100, TimeUnit.MILLISECONDS);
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
         * Logs nothing when nobody is left to be downed, as this is called again and again. The
         * news that the others have quarantined this node comes with every message from them; only
         * the first counts.
         */
        @Override
        public Set<UniqueAddress> actOnDecision(DowningStrategy.Decision decision) {
            if (isGoing) {
                return nobody();
            }
            boolean waits = waits(decision);
            if (waits && !isWaiting) {
                log().warning(
                                "quorum lost; not downing any node because VMs are on this side of the partition");
            }
            isWaiting = waits;
            var downed = waits || postpones(decision) ? nobody() : actOnHeard(decision);
            isGoing =
                    decision == DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$
                            && downed.contains(selfUniqueAddress());
            return downed;
        }

        private boolean postpones(DowningStrategy.Decision decision) {
            var awaited =
                    CollectionConverters.asJava(strategy().unreachable()).stream()
                            .map(UniqueAddress::address)
                            .filter(this::isReturning)
                            .toList();
            boolean postpones =
                    !awaited.isEmpty()
                            && decision != DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$;
            if (postpones && !isPostponing) {
                log().info("not downing any node yet: {} responding again", awaited);
            }
            isPostponing = postpones;
            return postpones;
        }

        private boolean isReturning(Address node) {
            var now = Duration.ofNanos(System.nanoTime());
            return node.getHost().filter(host -> returning.contains(host, now)).isPresent();
        }

        private Set<UniqueAddress> actOnHeard(DowningStrategy.Decision decision) {
            var answer = nodesToDown(decision);
            if (answer.isEmpty()) {
                return super.actOnDecision(decision);
            }
            var nodes = answer.get();
            if (nodes.isEmpty()) {
                return nobody();
            }
            boolean spares = nodes.stream().allMatch(node -> spares(node, decision));
            if (spares && !isSparing) {
                log().warning(
                                "not downing {}: still reachable from some nodes",
                                nodes.stream().map(UniqueAddress::address).toList());
            }
            isSparing = spares;
            return spares ? nobody() : super.actOnDecision(decision);
        }

        private static Set<UniqueAddress> nobody() {
            return CollectionConverters.asScala(java.util.Set.<UniqueAddress>of()).toSet();
        }

        /**
         * Whether this side waits although it has no majority. A node that others have taken out
         * never does: it hears that from them when they are connected again.
         */
        private boolean waits(DowningStrategy.Decision decision) {
            if (decision == DowningStrategy.DownSelfQuarantinedByRemote$.MODULE$) {
                return false;
            }
            var heard = heard();
            var here =
                    heard.here().stream().map(UniqueAddress::address).collect(Collectors.toSet());
            return waiting.waits(
                    heard.isMajority(),
                    vms.filter(known -> known.isAnyOn(here)).isPresent(),
                    vms.filter(VmsHere::hearsQuorum).isPresent(),
                    Duration.ofNanos(System.nanoTime()));
        }

        private HeardNodes heard() {
            return new HeardNodes(
                    selfUniqueAddress(),
                    addresses(strategy().members()),
                    addresses(strategy().membersWithRole()),
                    strategy().reachability());
        }

        /**
         * Lists the nodes that this decision downs, which may be none. There is no list when Pekko
         * finds no answer: Pekko's own handling of that then applies.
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
         * Whether this node stays because somebody here hears it, see {@link HeardNodes}. If its
         * whole side has to go, it goes.
         */
        private boolean spares(UniqueAddress node, DowningStrategy.Decision decision) {
            if (!decision.isIndirectlyConnected()
                    && decision != DowningStrategy.DownUnreachable$.MODULE$) {
                return false;
            }
            var heard = heard();
            boolean isAnyDowned =
                    hasDowned()
                            || nodesToDown(decision).stream()
                                    .flatMap(java.util.Set::stream)
                                    .anyMatch(other -> !heard.contains(other));
            return heard.spares(node, isAnyDowned);
        }

        /**
         * Whether any member is downed, whoever did that: a process that starts anew has its
         * earlier one downed, say.
         */
        private boolean hasDowned() {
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
            if (spares(node, decision)) {
                log().info("not downing {}: still reachable from some nodes", node.address());
                return;
            }
            log().info("downing {}: {}", node.address(), decision);
            if (node.equals(selfUniqueAddress())) {
                context().system().eventStream().publish(new TakenOut());
            }
            cluster.down(node.address());
        }
    }
}
