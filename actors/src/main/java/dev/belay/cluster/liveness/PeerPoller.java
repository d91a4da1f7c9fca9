package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * Caches each peer's reply to one {@link LivenessPort} request. A peer is asked again when its
 * beacons announce a change, or periodically if it sends none.
 */
public abstract class PeerPoller<T> {
    private static final Duration INTERVAL = Duration.ofSeconds(5);

    /** Determines which poll failures remove the peer's cached value. */
    enum EvictionPolicy {
        NEVER,
        IF_UNREACHABLE,
        IF_UNREACHABLE_OR_INVALID
    }

    final NodeDirectory nodeDirectory;
    final int port;
    private final String request;
    private final EvictionPolicy evictionPolicy;
    private final Map<ServerName, T> cache = new ConcurrentHashMap<>();
    private final Map<ServerName, Long> fetchedRevisions = new HashMap<>();

    PeerPoller(
            NodeDirectory nodeDirectory, int port, String request, EvictionPolicy evictionPolicy) {
        this.nodeDirectory = nodeDirectory;
        this.port = port;
        this.request = request;
        this.evictionPolicy = evictionPolicy;
    }

    /**
     * Returns the value to cache, or empty if the reply is invalid, for example because the peer
     * does not support the request.
     */
    abstract Optional<T> onReply(ServerName peer, String reply, Duration roundTrip);

    int timeoutMillis() {
        return LivenessPortClient.TIMEOUT_MILLIS;
    }

    /** Returns the polling task, which the caller starts. */
    public final PeriodicTask createTask(Beacons beacons) {
        var taskName = request.replace(LivenessPort.PROTOCOL + " ", "poll-");
        return new PeriodicTask(
                taskName,
                "query the other nodes",
                Duration.ZERO,
                () -> INTERVAL,
                () -> pollChanged(beacons::summaryOf));
    }

    final Optional<T> cachedValue(ServerName peer) {
        return Optional.ofNullable(cache.get(peer));
    }

    /** Returns the value to keep while the peer announces no change, or empty to ask anyway. */
    Optional<T> whenUnchanged(T cached, NodeSummary summary) {
        return Optional.of(cached);
    }

    final void pollChanged(Function<ServerName, Optional<NodeSummary>> summaries) {
        for (var peer : nodeDirectory.nodes()) {
            if (!peer.name().equals(nodeDirectory.self())) {
                pollIfChanged(peer, summaries.apply(peer.name()));
            }
        }
    }

    private void pollIfChanged(NodeDirectory.Node peer, Optional<NodeSummary> summary) {
        var name = peer.name();
        var kept =
                summary.filter(current ->
                                Objects.equals(fetchedRevisions.get(name), current.revision()))
                        .flatMap(current ->
                                cachedValue(name)
                                        .flatMap(cached -> whenUnchanged(cached, current)));
        if (kept.isPresent()) {
            cache.put(name, kept.get());
        } else if (poll(peer)) {
            summary.ifPresent(current -> fetchedRevisions.put(name, current.revision()));
        }
    }

    /** Returns whether the peer gave a valid reply. */
    final boolean poll(NodeDirectory.Node peer) {
        try {
            var sentAt = TimeMark.now();
            var reply = LivenessPortClient.query(peer, port, request, timeoutMillis());
            var value = onReply(peer.name(), reply, sentAt.elapsed());
            if (value.isPresent()) {
                cache.put(peer.name(), value.get());
            } else if (evictionPolicy == EvictionPolicy.IF_UNREACHABLE_OR_INVALID) {
                cache.remove(peer.name());
            }
            return value.isPresent();
        } catch (IOException _) {
            // The error is not logged, because ServerFailureDetector is responsible for detecting
            // failed nodes.
            if (evictionPolicy != EvictionPolicy.NEVER) {
                cache.remove(peer.name());
            }
            return false;
        }
    }
}
