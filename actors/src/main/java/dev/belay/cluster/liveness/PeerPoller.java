package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** Periodically sends one request to each peer's {@link LivenessPort}, and caches the replies. */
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
    public final PeriodicTask createTask() {
        var taskName = request.replace(LivenessPort.PROTOCOL + " ", "poll-");
        return new PeriodicTask(
                taskName, "query the other nodes", Duration.ZERO, () -> INTERVAL, this::pollAll);
    }

    final Optional<T> cachedValue(ServerName peer) {
        return Optional.ofNullable(cache.get(peer));
    }

    final void pollAll() {
        nodeDirectory.nodes().stream()
                .filter(node -> !node.name().equals(nodeDirectory.self()))
                .forEach(this::poll);
    }

    final void poll(NodeDirectory.Node peer) {
        try {
            var sentAt = TimeMark.now();
            var reply = LivenessPortClient.query(peer, port, request, timeoutMillis());
            var value = onReply(peer.name(), reply, sentAt.elapsed());
            if (value.isPresent()) {
                cache.put(peer.name(), value.get());
            } else if (evictionPolicy == EvictionPolicy.IF_UNREACHABLE_OR_INVALID) {
                cache.remove(peer.name());
            }
        } catch (IOException _) {
            // The error is not logged, because ServerFailureDetector is responsible for detecting
            // failed nodes.
            if (evictionPolicy != EvictionPolicy.NEVER) {
                cache.remove(peer.name());
            }
        }
    }
}
