package dev.belay.admin;

import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerQueryHandler;
import dev.belay.server.ServerNode;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;

/** Asks servers the questions of {@link ServerQueryHandler}. */
public interface ServerQueries {
    /** The usual time to wait for an answer. */
    Duration DEFAULT_TIMEOUT = Duration.ofSeconds(3);

    /** Creates a question, given where the answer goes. */
    interface Query<A> extends Function<ActorRef<A>, ServerNode.Message> {}

    /** Returns the servers that this node hears, including itself. */
    List<ServerName> reachableServers();

    /** Fails if the server does not answer in time. */
    <A> CompletionStage<A> ask(ServerName server, Query<A> query, Duration timeout);

    /** Asks a question that opens a stream. Closing either direction closes both. */
    CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Query<ServerQueryHandler.ChannelOpened> query);

    /** Like the other {@code open}, for a stream that may take this much longer to open. */
    default CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Query<ServerQueryHandler.ChannelOpened> query, Duration extraTimeout) {
        return open(server, query);
    }

    /**
     * Asks those of the servers that are reachable, and leaves out any that do not answer in time.
     */
    default <A> CompletionStage<Map<ServerName, A>> askEach(
            Collection<ServerName> servers, Query<A> query, Duration timeout) {
        var replies = new ConcurrentHashMap<ServerName, A>();
        var futures =
                reachableServers().stream()
                        .filter(servers::contains)
                        .map(server ->
                                ask(server, query, timeout)
                                        .thenAccept(reply -> replies.put(server, reply))
                                        .toCompletableFuture())
                        .toArray(CompletableFuture[]::new);
        return CompletableFuture.allOf(futures).handle((_, _) -> Map.copyOf(replies));
    }

    default <A> CompletionStage<Map<ServerName, A>> askAll(Query<A> query) {
        return askEach(reachableServers(), query, DEFAULT_TIMEOUT);
    }
}
