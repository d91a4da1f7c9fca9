package dev.belay.replica;

import dev.belay.cluster.SelfDowned;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.decision.replica.PeerSilenceDetector;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.eventstream.EventStream;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/**
 * Exchanges heartbeats within each pair. A pair consists of a VM's replica (process) on this server
 * and its peer on another server; a {@link ReplicaId} identifies each replica. If a lockstep peer's
 * heartbeats stop, the local replica blocks its network output and requests permission to continue
 * alone. The first such request that is committed to the journal wins. This actor never waits for
 * disk I/O.
 *
 * <p>A replica normally runs only while its server has a lease from the quorum. Replicas that run
 * in lockstep also vouch for each other: each confirms that the pair is intact, which lets the peer
 * keep running without that lease.
 *
 * <p>The secondary sends nothing until it receives the primary's first heartbeat:
 *
 * <pre>
 *  primary                                     secondary
 *            --- Heartbeat(receiving=false) --&gt;
 *  connected &lt;-- Heartbeat(receiving=true) ----
 *            --- Heartbeat(receiving=true) ---&gt; connected
 * </pre>
 */
public final class PairHeartbeats extends AbstractBehavior<PairHeartbeats.Message> {
    /**
     * This actor's name as a child of {@code ServerNode}. Other servers use the name to address the
     * actor by path.
     */
    public static final String ACTOR_NAME = "pairs";

    private static final int HEARTBEATS_PER_TIMEOUT = 6;

    /**
     * Deadline extensions are requested only every few heartbeat intervals (ticks), because each
     * one updates the VM's watchdogs and the packet filter. They are nevertheless more frequent
     * than lease renewals.
     */
    private static final int TICKS_PER_EXTENSION_REQUEST = HEARTBEATS_PER_TIMEOUT;

    /**
     * A replica whose claim may be ignored sends heartbeats so rarely that its peer claims too. It
     * does not stop, because a secondary that has restarted waits for a first one.
     */
    private static final int TICKS_PER_RARE_HEARTBEAT = 4 * HEARTBEATS_PER_TIMEOUT;

    /**
     * The first heartbeat gets a longer timeout, because nodes can take several seconds to
     * reconnect after an outage. Meanwhile, QEMU detects most failures through its own connections.
     * Also, the journal does not record a new pair as being in lockstep until its heartbeats
     * arrive.
     */
    private static final int INITIAL_TIMEOUT_FACTOR = 15;

    /**
     * If a replica reaches neither its peer nor the quorum, it delays its request to continue alone
     * by this many heartbeat timeouts. A healthy peer has usually made its own request by then.
     */
    private static final int QUORUM_WAIT_FACTOR = 5;

    public sealed interface Message {}

    /** A message between the instances of this actor on different servers. */
    public sealed interface RemoteMessage extends Message {}

    /**
     * Starts exchanging heartbeats for a pair.
     *
     * @param useInitialTimeout whether the first heartbeat gets the longer initial timeout. Pass
     *     true right after a sync. Also pass true after a planned restart of this node, because the
     *     peer's node may be restarting too. Pass false after an unplanned restart, because the
     *     replica may already have lost its peer.
     */
    public record StartMonitoring(ActivePair members, boolean useInitialTimeout)
            implements Message {}

    public record StopMonitoring(ReplicaId local) implements Message {}

    public record StopMonitoringAll() implements Message {}

    /**
     * Signals that the replica {@code from} is alive.
     *
     * @param receiving whether the sender has received a heartbeat from {@code to}
     */
    public record Heartbeat(ReplicaId from, ReplicaId to, @WireName("hears") boolean receiving)
            implements RemoteMessage {}

    /** Runs the callback once, as soon as each replica has received a heartbeat from its peer. */
    public record RunWhenConnected(ReplicaId local, ReplicaId peer, Runnable onConnected)
            implements Message {}

    /**
     * Announces that the sender's node process is restarting while its replica keeps running. The
     * receiver applies the longer initial timeout to the next heartbeat.
     */
    public record PeerRestarting(ReplicaId from, ReplicaId to) implements RemoteMessage {}

    /**
     * Asks {@code to} to vouch for {@code from}, so that {@code from} may run longer.
     *
     * @param requestedAtNanos the send time on the sender's clock. The new deadline is this time
     *     plus the lease duration
     */
    public record DeadlineExtensionRequest(
            ReplicaId from, ReplicaId to, @WireName("asked") long requestedAtNanos)
            implements RemoteMessage {}

    /**
     * The positive reply to {@link DeadlineExtensionRequest}: {@code from} vouches for {@code to}.
     */
    public record DeadlineExtensionGranted(
            ReplicaId from, ReplicaId to, @WireName("asked") long requestedAtNanos)
            implements RemoteMessage {}

    record PrepareForRestart() implements Message {}

    record Tick() implements Message {}

    record ReportPeerLost(ReplicaEvent.PeerLost event) implements Message {}

    /**
     * The heartbeat state of a pair.
     *
     * @param useInitialTimeout see {@link StartMonitoring}
     * @param receiving whether a heartbeat has arrived from the peer; until then, the peer may not
     *     be connected or in lockstep yet
     * @param peerReceiving whether the peer has acknowledged a local heartbeat
     * @param peerRestarting whether the peer was sending heartbeats and then announced a restart
     * @param onConnected runs once heartbeats flow in both directions
     */
    private record MonitoredPair(
            ActivePair members,
            boolean useInitialTimeout,
            PeerSilenceDetector detector,
            boolean receiving,
            boolean peerReceiving,
            boolean peerRestarting,
            Runnable onConnected) {
        static MonitoredPair of(ActivePair members, boolean useInitialTimeout) {
            return new MonitoredPair(
                    members,
                    useInitialTimeout,
                    PeerSilenceDetector.startingAt(now()),
                    false,
                    false,
                    false,
                    NO_OP);
        }

        /**
         * Returns the timeout that currently applies. The secondary's timeout is one heartbeat
         * interval longer than the primary's. If the link between them fails, the primary therefore
         * usually times out first and wins the right to continue alone. That outcome is preferable,
         * because the secondary's disks then need only an incremental resync.
         */
        Duration effectiveTimeout(Duration timeout) {
            if (useInitialTimeout && !receiving) {
                return timeout.multipliedBy(INITIAL_TIMEOUT_FACTOR);
            }
            return members.isLocalPrimary()
                    ? timeout
                    : timeout.plus(timeout.dividedBy(HEARTBEATS_PER_TIMEOUT));
        }

        boolean hasPeer(ReplicaId peer) {
            return members.peer().equals(peer);
        }

        boolean shouldSendHeartbeats() {
            return members.isLocalPrimary() || receiving || peerRestarting;
        }

        boolean isConnected() {
            return receiving && peerReceiving && !detector.hasReportedSilence();
        }

        MonitoredPair withHeartbeat(boolean acknowledged) {
            return new MonitoredPair(
                    members,
                    useInitialTimeout,
                    receiving ? detector.onHeartbeat(now()) : PeerSilenceDetector.startingAt(now()),
                    true,
                    peerReceiving || acknowledged,
                    false,
                    onConnected);
        }

        MonitoredPair withPeerRestarting() {
            return new MonitoredPair(
                    members,
                    true,
                    PeerSilenceDetector.startingAt(now()),
                    false,
                    peerReceiving,
                    peerRestarting || receiving,
                    onConnected);
        }

        MonitoredPair withDetector(PeerSilenceDetector replacement) {
            return new MonitoredPair(
                    members,
                    useInitialTimeout,
                    replacement,
                    receiving,
                    peerReceiving,
                    peerRestarting,
                    onConnected);
        }

        MonitoredPair withCallback(Runnable replacement) {
            return new MonitoredPair(
                    members,
                    useInitialTimeout,
                    detector,
                    receiving,
                    peerReceiving,
                    peerRestarting,
                    replacement);
        }
    }

    private static final Runnable NO_OP = () -> {};

    private final Duration timeout;
    private final LeaseRenewer leaseRenewer;
    private final PairOperations pairOperations;
    private final BiConsumer<ServerName, RemoteMessage> sendToServer;
    private final Consumer<ReplicaEvent> peerLostListener;
    private final Map<ReplicaId, MonitoredPair> pairs = new HashMap<>();
    private int tickCount;

    /**
     * Creates the actor's behavior.
     *
     * @param timeout how long a peer may be silent before it is reported as lost
     * @param sendToServer sends a message to this actor on another server, without delivery
     *     guarantee
     */
    public static Behavior<Message> create(
            Duration timeout,
            LeaseRenewer leaseRenewer,
            PairOperations pairOperations,
            BiConsumer<ServerName, RemoteMessage> sendToServer,
            Consumer<ReplicaEvent> peerLostListener) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> {
                    timers.startTimerAtFixedRate(
                            new Tick(), timeout.dividedBy(HEARTBEATS_PER_TIMEOUT));
                    return new PairHeartbeats(
                            context,
                            timeout,
                            leaseRenewer,
                            pairOperations,
                            sendToServer,
                            peerLostListener);
                }));
    }

    private PairHeartbeats(
            ActorContext<Message> context,
            Duration timeout,
            LeaseRenewer leaseRenewer,
            PairOperations pairOperations,
            BiConsumer<ServerName, RemoteMessage> sendToServer,
            Consumer<ReplicaEvent> peerLostListener) {
        super(context);
        context.setLoggerName(PairHeartbeats.class);
        this.timeout = timeout;
        this.leaseRenewer = leaseRenewer;
        this.pairOperations = pairOperations;
        this.sendToServer = sendToServer;
        this.peerLostListener = peerLostListener;
        var adapter = context.messageAdapter(SelfDowned.class, _ -> new PrepareForRestart());
        context.getSystem()
                .eventStream()
                .tell(new EventStream.Subscribe<>(SelfDowned.class, adapter));
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case StartMonitoring(var members, var useInitialTimeout) ->
                    startMonitoring(members, useInitialTimeout);
            case StopMonitoring(var local) -> pairs.remove(local);
            case StopMonitoringAll() -> pairs.clear();
            case Heartbeat(var from, var to, var receiving) ->
                    pairs.computeIfPresent(
                            to,
                            (_, pair) -> pair.hasPeer(from) ? onHeartbeat(pair, receiving) : pair);
            case RunWhenConnected(var local, var peer, var onConnected) ->
                    pairs.computeIfPresent(
                            local,
                            (_, pair) ->
                                    pair.hasPeer(peer)
                                            ? runCallbackIfConnected(pair.withCallback(onConnected))
                                            : pair);
            case PeerRestarting(var from, var to) ->
                    pairs.computeIfPresent(
                            to, (_, pair) -> pair.hasPeer(from) ? pair.withPeerRestarting() : pair);
            case DeadlineExtensionRequest(var from, var to, var requestedAtNanos) -> {
                if (isCurrentIncarnation(to) && pairOperations.vouchesFor(to, from)) {
                    sendToServer.accept(
                            from.server(),
                            new DeadlineExtensionGranted(to, from, requestedAtNanos));
                }
            }
            case DeadlineExtensionGranted(var from, var to, var requestedAtNanos) -> {
                if (isCurrentIncarnation(to)) {
                    pairOperations.onVouchedByPeer(
                            to, from, leaseRenewer.deadlineFor(requestedAtNanos));
                }
            }
            case PrepareForRestart() -> {
                pairs.values()
                        .forEach(pair ->
                                send(
                                        pair,
                                        new PeerRestarting(
                                                pair.members().local(), pair.members().peer())));
                // Any further heartbeat would put the peer back on the normal timeout.
                pairs.clear();
            }
            case ReportPeerLost(var event) -> {
                var pair = pairs.get(event.replicaId());
                if (pair != null && pair.hasPeer(event.peer())) {
                    peerLostListener.accept(event);
                }
            }
            case Tick() -> {
                tickCount++;
                pairs.replaceAll((_, pair) -> onTick(pair));
            }
        }
        return this;
    }

    /**
     * Returns whether the replica was started during this server's current admission to the
     * cluster.
     */
    private boolean isCurrentIncarnation(ReplicaId replicaId) {
        return leaseRenewer.heldIncarnation().equals(replicaId.incarnation());
    }

    private void send(MonitoredPair pair, RemoteMessage message) {
        sendToServer.accept(pair.members().peer().server(), message);
    }

    private void startMonitoring(ActivePair members, boolean useInitialTimeout) {
        var existing = pairs.get(members.local());
        if (existing == null || !existing.hasPeer(members.peer())) {
            var pair = MonitoredPair.of(members, useInitialTimeout);
            pairs.put(members.local(), pair);
            sendHeartbeat(pair);
        }
    }

    /**
     * Replies to the first heartbeat immediately, because lockstep is not reported until the
     * handshake completes.
     */
    private MonitoredPair onHeartbeat(MonitoredPair pair, boolean acknowledged) {
        var updatedPair = pair.withHeartbeat(acknowledged);
        if (!pair.receiving()) {
            sendHeartbeat(updatedPair);
        }
        return runCallbackIfConnected(updatedPair);
    }

    private static MonitoredPair runCallbackIfConnected(MonitoredPair pair) {
        if (!pair.isConnected()) {
            return pair;
        }
        pair.onConnected().run();
        return pair.withCallback(NO_OP);
    }

    private void sendHeartbeat(MonitoredPair pair) {
        var members = pair.members();
        // A paused replica sends no heartbeats, so that its peer does not keep waiting for it.
        if (pair.shouldSendHeartbeats() && !pairOperations.isPaused(members.local())) {
            send(pair, new Heartbeat(members.local(), members.peer(), pair.receiving()));
        }
    }

    private MonitoredPair onTick(MonitoredPair pair) {
        if (!pair.shouldSendHeartbeats()) {
            return pair;
        }
        var members = pair.members();
        if (tickCount % TICKS_PER_RARE_HEARTBEAT == 0
                || !pairOperations.isClaimingOnFaultyDisk(members.local())) {
            sendHeartbeat(pair);
        }
        var effectiveTimeout = pair.effectiveTimeout(timeout);
        var checkResult = pair.detector().check(now(), effectiveTimeout);
        if (!checkResult.updatedDetector().hasReportedSilence()
                && tickCount % TICKS_PER_EXTENSION_REQUEST == 0) {
            send(
                    pair,
                    new DeadlineExtensionRequest(
                            members.local(), members.peer(), leaseRenewer.nowNanos()));
        }
        if (checkResult.becameSilent()) {
            onPeerTimeout(members, effectiveTimeout);
        }
        return pair.withDetector(checkResult.updatedDetector());
    }

    private void onPeerTimeout(ActivePair members, Duration effectiveTimeout) {
        getContext()
                .getLog()
                .warn(
                        "{} has had no heartbeat from {} for {} ms; requesting to continue alone",
                        members.local(),
                        members.peer(),
                        effectiveTimeout.toMillis());
        if (pairOperations.onPeerSilent(members.local())) {
            reportAfterQuorumCheck(
                    new ReplicaEvent.PeerLost(
                            members.local(),
                            members.peer(),
                            "no heartbeat for %d ms".formatted(effectiveTimeout.toMillis())));
        }
    }

    /**
     * Delays the report of a lost peer until the quorum responds or a timeout elapses. The report
     * is this replica's request to continue alone.
     *
     * <p>The delay holds back a server that can send but not receive. Such a server is the first to
     * miss heartbeats, so it would otherwise report first and win. The replica on the healthy
     * server would then be killed, and the VM would have to restart (safety rule 7).
     */
    private void reportAfterQuorumCheck(ReplicaEvent.PeerLost event) {
        getContext()
                .pipeToSelf(
                        leaseRenewer.renewNow(timeout.multipliedBy(QUORUM_WAIT_FACTOR)),
                        (_, _) -> new ReportPeerLost(event));
    }

    private static Duration now() {
        return Duration.ofNanos(System.nanoTime());
    }
}
