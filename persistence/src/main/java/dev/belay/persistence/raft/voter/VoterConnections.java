package dev.belay.persistence.raft.voter;

import dev.belay.os.FutureFailures;
import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.store.VoterIds;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.apache.ratis.client.RaftClientRpc;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.TimeoutIOException;

/**
 * Sends requests to the voters, and replaces broken connections. A new connection helps after a
 * network failure, but only adds to the load of a slow voter.
 */
final class VoterConnections {
    static final Duration MIN_RECONNECT_INTERVAL = Duration.ofMillis(200);

    /** Even the connection to a running voter can be stuck, for example in a firewall. */
    private static final Duration MAX_SILENCE_WHILE_ALIVE = Duration.ofSeconds(20);

    private static final class Connection {
        final TimeMark openedAt = TimeMark.now();
        volatile TimeMark lastReplyAt = openedAt;
    }

    private final RaftClientRpc rpc;
    private final Duration attemptTimeout;
    private final BiFunction<Duration, Runnable, Future<?>> scheduler;
    private final Map<RaftPeerId, Connection> connections = new ConcurrentHashMap<>();
    private volatile Predicate<String> isNodeAlive = _ -> false;

    VoterConnections(
            RaftClientRpc rpc,
            Duration attemptTimeout,
            BiFunction<Duration, Runnable, Future<?>> scheduler) {
        this.rpc = rpc;
        this.attemptTimeout = attemptTimeout;
        this.scheduler = scheduler;
    }

    void setLivenessHint(Predicate<String> hint) {
        isNodeAlive = hint;
    }

    boolean isAlive(RaftPeerId voter) {
        return isNodeAlive.test(VoterIds.nodeName(voter.toString()));
    }

    CompletableFuture<RaftClientReply> send(RaftClientRequest request) {
        var voter = request.getServerId();
        var connection = connections.computeIfAbsent(voter, _ -> new Connection());
        var reply = rpc.sendRequestAsyncUnordered(request).copy();
        failWhenSilent(voter, reply);
        var _ =
                reply.whenComplete((_, failure) -> {
                    // A "no journal yet" error shows that the connection works.
                    if (failure == null || EmptyVoterCheck.isNoJournalError(failure)) {
                        connection.lastReplyAt = TimeMark.now();
                    } else if (!isOnlySlow(voter, connection, failure)) {
                        replace(voter, connection, failure);
                    }
                });
        return reply;
    }

    private void failWhenSilent(RaftPeerId voter, CompletableFuture<?> reply) {
        var timeout =
                scheduler.apply(
                        attemptTimeout,
                        () -> {
                            if (isAlive(voter)) {
                                failWhenSilent(voter, reply);
                            } else {
                                reply.completeExceptionally(
                                        new IOException(voter + " did not respond"));
                            }
                        });
        var _ = reply.whenComplete((_, _) -> timeout.cancel(false));
    }

    private boolean isOnlySlow(RaftPeerId voter, Connection connection, Throwable failure) {
        return FutureFailures.unwrap(failure) instanceof TimeoutIOException
                && isAlive(voter)
                && !connection.lastReplyAt.isOlderThan(MAX_SILENCE_WHILE_ALIVE);
    }

    /**
     * Closing a connection takes seconds, and fails its other requests. Those failures must not
     * close its successor.
     */
    private void replace(RaftPeerId voter, Connection failed, Throwable cause) {
        if (failed.openedAt.isOlderThan(MIN_RECONNECT_INTERVAL)
                && connections.replace(voter, failed, new Connection())) {
            var _ = scheduler.apply(Duration.ZERO, () -> rpc.handleException(voter, cause, true));
        }
    }
}
