package dev.belay.cluster;

import dev.belay.decision.Evidence;
import dev.belay.decision.server.Isolation;
import dev.belay.decision.server.Presence;
import dev.belay.decision.server.Presence.ConnectResult;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.Vanished;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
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
import java.util.stream.Collectors;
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
import org.apache.pekko.cluster.Member;
import org.apache.pekko.cluster.MemberStatus;
import org.apache.pekko.cluster.UniqueAddress;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Turns what this node sees of the cluster into facts about servers, for the server entities that
 * run on this node. Only what this node sees itself can make a server lost, so that a hint that was
 * held up on its way never fences anybody. What others see can only show that a server that is
 * missed here is not lost. One per node; nothing survives a crash, everything is seen again.
 */
public final class Membership extends AbstractBehavior<Membership.Message> {
    public sealed interface Message {}

    /**
     * Tell {@code listener} about this server as long as it does not answer, again and again, and
     * once when it does.
     */
    public record Watch(ServerName server, ActorRef<News> listener) implements Message {}

    record Look() implements Message {}

    record LifelineTried(
            ServerName server,
            ConnectResult node,
            ConnectResult replicas,
            Optional<Lifeline.Here> here)
            implements Message {}

    /** What the listener of a server is told about it. */
    public sealed interface News {}

    /**
     * The server answers this node again, or for the first time.
     *
     * @param incarnation the one that the server names; empty: only heartbeats came. They do not
     *     tell it, and are of the process that was missed
     */
    public record Heard(ServerName server, Optional<Incarnation> incarnation) implements News {}

    /**
     * The server does not answer, or has had no lease for too long.
     *
     * @param vanished how many servers vanished at about the same time and have not been back for
     *     long, this one among them
     * @param before how many there were before: these and those that answer
     * @param dead whether connections to its process are refused
     * @param silentFor how long nothing at all has been heard of it
     */
    public record Lost(
            ServerName server,
            List<Evidence> evidence,
            int vanished,
            int before,
            boolean dead,
            Duration silentFor)
            implements News {}

    private static final Duration LOOK = Duration.ofMillis(100);
    private static final Duration REMOVED = Duration.ofSeconds(2);
    private static final String VOTER = "voter";

    private final NodeDirectory directory;
    private final Presence.Limits limits;
    private final Duration together;
    private final ClusterModel model;
    private final Cluster cluster;
    private final Map<ServerName, ActorRef<News>> listeners = new HashMap<>();

    /** Servers whose listener has to hear as soon as they answer. */
    private final Set<ServerName> missedByListener = new HashSet<>();

    private final Map<ServerName, Presence> presences = new HashMap<>();
    private final Map<ServerName, UniqueAddress> members = new HashMap<>();

    /** Since when former members are none any more. */
    private final Map<ServerName, Duration> missed = new HashMap<>();

    /** The UIDs of members that were removed for good. The watches' threads read them. */
    private final Map<ServerName, Long> removed = new ConcurrentHashMap<>();

    /** What ends the watch of each other server's lifeline. */
    private final Map<ServerName, Runnable> watches = new HashMap<>();

    private final Lifeline.Ports ports;
    private final WithoutLease withoutLease;
    private final CutWires wires = new CutWires();
    private final BooleanSupplier quorum;
    private final ReturningServers returning;
    private boolean isTakenOut;

    /**
     * @param together servers that vanish within this time of each other have vanished at once
     */
    public static Behavior<Message> create(
            NodeDirectory directory,
            Presence.Limits limits,
            Duration together,
            Lifeline.Ports ports,
            ClusterModel model) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers ->
                        new Membership(
                                context, timers, directory, limits, together, ports, model)));
    }

    private Membership(
            ActorContext<Message> context,
            TimerScheduler<Message> timers,
            NodeDirectory directory,
            Presence.Limits limits,
            Duration together,
            Lifeline.Ports ports,
            ClusterModel model) {
        super(context);
        context.setLoggerName(Membership.class);
        this.directory = directory;
        this.limits = limits;
        this.together = together;
        this.model = model;
        this.withoutLease = new WithoutLease(limits.absent());
        this.cluster = Cluster.get(Adapter.toClassic(context.getSystem()));
        var setup = Adapter.toClassic(context.getSystem()).settings().setup();
        this.quorum =
                setup.get(VmsHere.class)
                        .<BooleanSupplier>map(journal -> journal::hearsQuorum)
                        .orElse(() -> false);
        this.returning = setup.get(ReturningServers.class).orElseThrow();
        this.ports = ports;
        watchServers();
        timers.startTimerWithFixedDelay(new Look(), LOOK);
    }

    /** Watches the lifelines of all other servers, and of none that has left the cluster. */
    private void watchServers() {
        var servers = directory.servers();
        var names = servers.stream().map(NodeDirectory.Node::name).collect(Collectors.toSet());
        for (var gone : List.copyOf(watches.keySet())) {
            if (!names.contains(gone)) {
                Objects.requireNonNull(watches.remove(gone)).run();
                presences.remove(gone);
                listeners.remove(gone);
            }
        }
        for (var server : servers) {
            if (!server.name().equals(directory.self())) {
                watches.computeIfAbsent(server.name(), _ -> watch(server));
            }
        }
    }

    private Runnable watch(NodeDirectory.Node server) {
        var self = getContext().getSelf();
        return LifelineWatch.start(
                server,
                ports,
                () -> Optional.ofNullable(removed.get(server.name())),
                (node, replicas, here) -> {
                    returning.see(
                            server.address(), node, here.map(Lifeline.Here::run), now().since());
                    self.tell(new LifelineTried(server.name(), node, replicas, here));
                });
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder()
                .onSignal(
                        PostStop.class,
                        _ -> {
                            watches.values().forEach(Runnable::run);
                            return this;
                        })
                .onAnyMessage(this::onMessage)
                .build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Watch(var server, var listener) -> {
                listeners.put(server, listener);
                missedByListener.add(server);
            }
            case Look() -> look();
            case LifelineTried tried when directory.node(tried.server()).isEmpty() -> {
                // It was on its way when that server left the cluster.
            }
            case LifelineTried(var server, var node, var replicas, var here) -> {
                see(server, presence(server).connectTried(node, replicas, now()));
                withoutLease.see(
                        server, here.filter(this::couldHaveLease).isPresent(), now().since());
                here.ifPresent(one -> heard(server, Optional.of(one.incarnation())));
                // Heartbeats are read anew with each try, so that no verdict rests on old ones.
                look();
            }
        }
        return this;
    }

    private void look() {
        // Another node on this side has taken this one out. When this node does so itself, that is
        // published at once.
        if (!isTakenOut && cluster.selfMember().status() == MemberStatus.down()) {
            isTakenOut = true;
            getContext().getSystem().eventStream().tell(new EventStream.Publish<>(new TakenOut()));
        }
        if (cluster.selfMember().status() != MemberStatus.up()) {
            return;
        }
        watchServers();
        noteRemoved();
        var reachable = new HashSet<ServerName>();
        var heard = new HashSet<ServerName>();
        for (var member : cluster.state().getMembers()) {
            if (isUp(member)) {
                boolean misses = missesItself(member);
                if (!misses) {
                    member.address().getHost().ifPresent(returning::heartbeatsCome);
                }
                name(member)
                        .ifPresent(name -> {
                            if (!misses) {
                                reachable.add(name);
                            }
                            if (!misses || isHeardByOthers(member)) {
                                heard.add(name);
                            }
                        });
            }
        }
        model.reachable(reachable, heard);
        model.cut(wires.see(missedBy(), heard, now().since()));
        reachable.forEach(server -> heard(server, Optional.empty()));
        for (var server : directory.servers()) {
            var name = server.name();
            see(name, presence(name).heartbeats(heard.contains(name), now()));
        }
        directory.servers().forEach(server -> report(server.name()));
    }

    /**
     * Notes members that the cluster has removed. That is final: such a node can only join as a new
     * member. It is believed after a while only, as a cluster that ends in this process removes
     * everybody first.
     */
    private void noteRemoved() {
        var there = new HashMap<ServerName, UniqueAddress>();
        for (var member : cluster.state().getMembers()) {
            name(member).ifPresent(name -> there.put(name, member.uniqueAddress()));
        }
        members.putAll(there);
        missed.keySet().removeAll(there.keySet());
        removed.keySet().removeAll(there.keySet());
        var now = now().since();
        members.forEach((name, member) -> {
            var since = there.containsKey(name) ? now : missed.computeIfAbsent(name, _ -> now);
            if (now.minus(since).compareTo(REMOVED) > 0) {
                removed.put(name, member.longUid());
            }
        });
    }

    private static boolean isUp(Member member) {
        return member.status() == MemberStatus.up() || member.status() == MemberStatus.weaklyUp();
    }

    /** Whether this node itself misses the member: Pekko's own list has all whom anybody misses. */
    private boolean missesItself(Member member) {
        return !cluster.readView()
                .reachability()
                .isReachable(cluster.selfUniqueAddress(), member.uniqueAddress());
    }

    private Map<ServerName, Set<ServerName>> missedBy() {
        var missed = new HashMap<ServerName, Set<ServerName>>();
        CollectionConverters.asJava(
                        cluster.readView().reachability().observersGroupedByUnreachable())
                .forEach((subject, observers) ->
                        name(subject)
                                .ifPresent(node ->
                                        missed.put(
                                                node,
                                                CollectionConverters.asJava(observers).stream()
                                                        .flatMap(by -> name(by).stream())
                                                        .collect(Collectors.toSet()))));
        return missed;
    }

    /**
     * Whether others on the side of the majority hear the member. Then only its wire to this node
     * is cut: it still renews its lease, and is not lost.
     */
    private boolean isHeardByOthers(Member member) {
        var members = new HashSet<UniqueAddress>();
        var voters = new HashSet<UniqueAddress>();
        for (var other : cluster.state().getMembers()) {
            if (isUp(other)) {
                members.add(other.uniqueAddress());
                if (other.hasRole(VOTER)) {
                    voters.add(other.uniqueAddress());
                }
            }
        }
        return new HeardNodes(
                        cluster.selfUniqueAddress(),
                        members,
                        voters,
                        cluster.readView().reachability())
                .contains(member.uniqueAddress());
    }

    private boolean couldHaveLease(Lifeline.Here here) {
        return here.leaseMillis() == 0
                && quorum.getAsBoolean()
                && model.server(here.name()).flatMap(ServerState::live).isPresent();
    }

    private void heard(ServerName server, Optional<Incarnation> incarnation) {
        var listener = listeners.get(server);
        if (listener != null
                && missedByListener.contains(server)
                && lost(server).isEmpty()
                && missedByListener.remove(server)) {
            listener.tell(new Heard(server, incarnation));
        }
    }

    private void report(ServerName server) {
        var listener = listeners.get(server);
        if (listener != null && (isInDoubt(server) || !isCutOff())) {
            lost(server)
                    .ifPresent(lost -> {
                        missedByListener.add(server);
                        listener.tell(lost);
                    });
        }
    }

    /** What is known of a lost server; empty: it is not lost, or it is too early to say. */
    private Optional<Lost> lost(ServerName server) {
        var now = now().since();
        var presence = isInDoubt(server) ? presence(server).seenByOthers() : presence(server);
        var verdict = presence.judge(now, hasVms(server), limits);
        boolean stands = withoutLease.isLost(server, now);
        if (!stands && !(verdict instanceof Presence.Verdict.Lost)) {
            return Optional.empty();
        }
        var where = directory.self().value();
        var evidence = new ArrayList<>(presence.evidence(server, where));
        if (stands) {
            evidence.add(
                    new Evidence(
                            Instant.now(),
                            where,
                            "%s is responding but has had no lease for %d s"
                                    .formatted(server, limits.absent().toSeconds())));
        }
        var count = Vanished.with(server, presences, model.servers(), now, together);
        return Optional.of(
                new Lost(
                        server,
                        evidence,
                        count.vanished(),
                        count.before(),
                        verdict instanceof Presence.Verdict.Lost gone && gone.dead(),
                        presence.silentFor(now)));
    }

    private boolean isCutOff() {
        return Isolation.isCutOff(quorum.getAsBoolean(), presences.values());
    }

    private boolean isInDoubt(ServerName server) {
        return model.server(server).filter(ServerState.Doubted.class::isInstance).isPresent();
    }

    private boolean hasVms(ServerName server) {
        return model.server(server)
                .flatMap(ServerState::live)
                .filter(live -> !live.reservations().isEmpty())
                .isPresent();
    }

    private Presence presence(ServerName server) {
        return presences.computeIfAbsent(server, _ -> Presence.unseen(now()));
    }

    private void see(ServerName server, Presence seen) {
        presences.put(server, seen);
    }

    private static Presence.Moment now() {
        return new Presence.Moment(Duration.ofNanos(System.nanoTime()), Instant.now());
    }

    private Optional<ServerName> name(Member member) {
        return name(member.uniqueAddress());
    }

    private Optional<ServerName> name(UniqueAddress node) {
        return node.address().getHost().flatMap(directory::at).map(NodeDirectory.Node::name);
    }
}
