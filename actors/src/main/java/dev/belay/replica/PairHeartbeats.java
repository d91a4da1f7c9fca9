package dev.belay.replica;

import dev.belay.model.WireName;
import dev.belay.cluster.LeaseRenewer;
import dev.belay.cluster.SelfDowned;
import dev.belay.decision.replica.PeerSilenceDetector;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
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
 * The halves of this server's pairs and those on other servers hear from each other a few times in
 * each silence that is borne. One that hears nothing any more closes its output and asks; who goes
 * on, the journal says. It never waits for a disk.
 *
 * <pre>
 *  the one that leads                        the one that follows, mute until then
 *  Hold ------------ "I am there" ---------&gt; hears
 *  hears &lt;------ "I am there and hear you" --
 *        ------- "I am there and hear you" -&gt; both hear
 * </pre>
 */
public final class PairHeartbeats extends AbstractBehavior<PairHeartbeats.Message> {
    /** Child of {@code ServerNode}, so that other servers can address it by its path alone. */
    public static final String ACTOR_NAME = "pairs";

    private static final int HEARTBEATS_PER_TIMEOUT = 6;

    /**
     * A partner is asked to vouch more often than a lease is renewed, but not at each look: each
     * answer is work for the leashes and the kernel.
     */
    private static final int TICKS_PER_VOUCH_REQUEST = HEARTBEATS_PER_TIMEOUT;

    /**
     * So many times that silence the first word may take: nodes that did not hear each other for a
     * while connect some seconds after they could. QEMU's own connections tell of most losses
     * meanwhile, and lockstep is not stored.
     */
    private static final int INITIAL_TIMEOUT_FACTOR = 15;

    /**
     * A half that hears neither its partner nor the quorum waits for so many silences before it
     * claims. A healthy partner has usually claimed by then.
     */
    private static final int QUORUM_WAIT_FACTOR = 5;

    public sealed interface Message {}

    /** What goes to this actor of another server. */
    public sealed interface RemoteMessage extends Message {}

    /**
     * Listen to this partner from now on.
     *
     * @param allowSlowStart about the first word: the half was raised a moment ago, or an earlier process
     *     that was to start anew kept it, and the other one may do the same. Any other that was
     *     found running may have been parted from the other one already: it bears no longer silence
     *     than ever
     */
    public record StartMonitoring(ActivePair members, boolean allowSlowStart) implements Message {}

    public record StopMonitoring(RunRight local) implements Message {}

    /** This server holds no half any more. */
    public record StopMonitoringAll() implements Message {}

    /**
     * From another server: {@code from} is there.
     *
     * @param receiving {@code to}, too
     */
    public record Heartbeat(RunRight from, RunRight to, @WireName("hears") boolean receiving) implements RemoteMessage {}

    /** Runs {@code onConnected} once, as soon as each of the two has heard the other one. */
    public record RunWhenConnected(RunRight local, RunRight peer, Runnable onConnected) implements Message {}

    /**
     * From another server: the process of {@code from}'s node starts anew and leaves that one
     * alive. Its next word may take as long as a first one.
     */
    public record PeerRestarting(RunRight from, RunRight to) implements RemoteMessage {}

    /**
     * From another server: does {@code to} here vouch for {@code from} there? That one lives by a
     * yes for a lease from {@code requestedAtNanos} on, which is a time on its own clock.
     */
    public record VouchRequest(RunRight from, RunRight to, @WireName("asked") long requestedAtNanos) implements RemoteMessage {}

    /** From another server, the answer when it is yes: {@code from} vouches for {@code to} here. */
    public record VouchGranted(RunRight from, RunRight to, @WireName("asked") long requestedAtNanos) implements RemoteMessage {}

    /** This node's process starts anew. */
    record PrepareForRestart() implements Message {}

    record Tick() implements Message {}

    /** It is time to tell that a half has lost its partner. */
    record ReportPeerLost(ReplicaEvent.PeerLost event) implements Message {}

    /**
     * @param allowSlowStart as of {@link StartMonitoring}
     * @param receiving that it was heard; before that the other one may not run in lockstep yet, or not
     *     be connected yet
     * @param peerReceiving that the other one says so
     * @param peerRestarting it was heard, and said that it would not be for a while
     * @param onConnected what waits until both do
     */
    private record MonitoredPair(
            ActivePair members,
            boolean allowSlowStart,
            PeerSilenceDetector detector,
            boolean receiving,
            boolean peerReceiving,
            boolean peerRestarting,
            Runnable onConnected) {
        static MonitoredPair of(ActivePair members, boolean allowSlowStart) {
            return new MonitoredPair(members, allowSlowStart, PeerSilenceDetector.startingAt(now()), false, false, false, NO_OP);
        }

        /**
         * When both live and lost each other, both ask. The one that leads shall do so first, as
         * the other one's disks then need only what has changed: it looks a beat later.
         */
        Duration effectiveTimeout(Duration timeout) {
            if (allowSlowStart && !receiving) {
                return timeout.multipliedBy(INITIAL_TIMEOUT_FACTOR);
            }
            return members.isPrimary() ? timeout : timeout.plus(timeout.dividedBy(HEARTBEATS_PER_TIMEOUT));
        }

        boolean hasPeer(RunRight peer) {
            return members.peer().equals(peer);
        }

        boolean shouldSendHeartbeats() {
            return members.isPrimary() || receiving || peerRestarting;
        }

        boolean isConnected() {
            return receiving && peerReceiving;
        }

        MonitoredPair withHeartbeat(boolean acknowledged) {
            return new MonitoredPair(
                    members,
                    allowSlowStart,
                    receiving ? detector.onHeartbeat(now()) : PeerSilenceDetector.startingAt(now()),
                    true,
                    peerReceiving || acknowledged,
                    false,
                    onConnected);
        }

        MonitoredPair withPeerRestarting() {
            return new MonitoredPair(
                    members, true, PeerSilenceDetector.startingAt(now()), false, peerReceiving, peerRestarting || receiving, onConnected);
        }

        MonitoredPair with(PeerSilenceDetector replacement) {
            return new MonitoredPair(members, allowSlowStart, replacement, receiving, peerReceiving, peerRestarting, onConnected);
        }

        MonitoredPair with(Runnable replacement) {
            return new MonitoredPair(members, allowSlowStart, detector, receiving, peerReceiving, peerRestarting, replacement);
        }
    }

    private static final Runnable NO_OP = () -> {};

    private final Duration timeout;
    private final LeaseRenewer leaseRenewer;
    private final PairOperations pairOperations;
    private final BiConsumer<ServerName, RemoteMessage> sendToServer;
    private final Consumer<ReplicaEvent> peerLostListener;
    private final Map<RunRight, MonitoredPair> pairs = new HashMap<>();
    private int tickCount;

    /**
     * @param timeout how long the other server of a pair may be silent until it is asked who goes on
     * @param sendToServer sends to this actor of another server, best effort
     * @param peerLostListener is told who has lost a partner by its silence
     */
    public static Behavior<Message> create(
            Duration timeout,
            LeaseRenewer leaseRenewer,
            PairOperations pairOperations,
            BiConsumer<ServerName, RemoteMessage> sendToServer,
            Consumer<ReplicaEvent> peerLostListener) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> {
                    timers.startTimerAtFixedRate(new Tick(), timeout.dividedBy(HEARTBEATS_PER_TIMEOUT));
                    return new PairHeartbeats(context, timeout, leaseRenewer, pairOperations, sendToServer, peerLostListener);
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
        context.getSystem().eventStream().tell(new EventStream.Subscribe<>(SelfDowned.class, adapter));
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case StartMonitoring(var members, var allowSlowStart) -> startMonitoring(members, allowSlowStart);
            case StopMonitoring(var local) -> pairs.remove(local);
            case StopMonitoringAll() -> pairs.clear();
            case Heartbeat(var from, var to, var receiving) ->
                    pairs.computeIfPresent(
                            to, (_, pair) -> pair.hasPeer(from) ? onHeartbeat(pair, receiving) : pair);
            case RunWhenConnected(var local, var peer, var onConnected) ->
                    pairs.computeIfPresent(
                            local, (_, pair) -> pair.hasPeer(peer) ? runCallbackIfConnected(pair.with(onConnected)) : pair);
            case PeerRestarting(var from, var to) ->
                    pairs.computeIfPresent(
                            to, (_, pair) -> pair.hasPeer(from) ? pair.withPeerRestarting() : pair);
            case VouchRequest(var from, var to, var requestedAtNanos) -> {
                if (isCurrentIncarnation(to) && pairOperations.vouchesFor(to, from)) {
                    sendToServer.accept(from.server(), new VouchGranted(to, from, requestedAtNanos));
                }
            }
            case VouchGranted(var from, var to, var requestedAtNanos) -> {
                if (isCurrentIncarnation(to)) {
                    pairOperations.extendByPeer(to, from, leaseRenewer.deadlineFor(requestedAtNanos));
                }
            }
            case PrepareForRestart() -> {
                pairs.values()
                        .forEach(pair ->
                                send(pair, new PeerRestarting(pair.members().local(), pair.members().peer())));
                // One more beat, and silence would count again.
                pairs.clear();
            }
            case ReportPeerLost(var event) -> {
                var pair = pairs.get(event.runRight());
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
     * Whether the right's incarnation still holds, for all that is known here, under the same
     * terms.
     */
    private boolean isCurrentIncarnation(RunRight runRight) {
        return leaseRenewer.heldIncarnation().equals(runRight.incarnation());
    }

    private void send(MonitoredPair pair, RemoteMessage message) {
        sendToServer.accept(pair.members().peer().server(), message);
    }

    private void startMonitoring(ActivePair members, boolean allowSlowStart) {
        var existing = pairs.get(members.local());
        if (existing == null || !existing.hasPeer(members.peer())) {
            var pair = MonitoredPair.of(members, allowSlowStart);
            pairs.put(members.local(), pair);
            sendHeartbeat(pair);
        }
    }

    /** The first word is answered at once: lockstep waits for it. */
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
        return pair.with(NO_OP);
    }

    private void sendHeartbeat(MonitoredPair pair) {
        var members = pair.members();
        // The partner must not wait for one that stands.
        if (pair.shouldSendHeartbeats() && !pairOperations.isPaused(members.local())) {
            send(pair, new Heartbeat(members.local(), members.peer(), pair.receiving()));
        }
    }

    private MonitoredPair onTick(MonitoredPair pair) {
        if (!pair.shouldSendHeartbeats()) {
            return pair;
        }
        sendHeartbeat(pair);
        var members = pair.members();
        var effectiveTimeout = pair.effectiveTimeout(timeout);
        var result = pair.detector().check(now(), effectiveTimeout);
        if (!result.next().reported() && tickCount % TICKS_PER_VOUCH_REQUEST == 0) {
            send(pair, new VouchRequest(members.local(), members.peer(), leaseRenewer.nowNanos()));
        }
        if (result.becameSilent()) {
            onPeerTimeout(members, effectiveTimeout);
        }
        return pair.with(result.next());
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
     * A server that can send but not hear misses its partner first. If its claim won, the healthy
     * half would be ended, and the VM would have to start anew (safety.md 7).
     */
    private void reportAfterQuorumCheck(ReplicaEvent.PeerLost event) {
        getContext()
                .pipeToSelf(
                        leaseRenewer.renewNow(timeout.multipliedBy(QUORUM_WAIT_FACTOR)),
                        (_, _) -> new ReportPeerLost(event));
    }

    /** On a clock that never jumps. */
    private static Duration now() {
        return Duration.ofNanos(System.nanoTime());
    }
}
