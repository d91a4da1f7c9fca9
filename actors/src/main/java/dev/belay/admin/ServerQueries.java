package dev.belay.admin;

import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerNode;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorRef;

/** Sends queries to the {@link ServerQueryHandler} of any server. */
public interface ServerQueries {
    Duration DEFAULT_TIMEOUT = Duration.ofSeconds(3);

    /** Creates a query message for a given reply address. */
    interface Query<A> extends Function<ActorRef<A>, ServerNode.Message> {}

    /** Returns the servers that are reachable from this node, including this node itself. */
    List<ServerName> reachableServers();

    /** Sends a query. The result completes exceptionally if the server does not reply in time. */
    <A> CompletionStage<A> ask(ServerName server, Query<A> query, Duration timeout);

    /** Sends a query that opens a bidirectional stream. Closing either direction closes both. */
    CompletionStage<Reply<RemoteStreams>> openStream(
            ServerName server, Query<ServerQueryHandler.ChannelOpened> query);

    /**
     * Opens a bidirectional stream, allowing extra time for it to open. The default implementation
     * ignores {@code extraTimeout}.
     */
    default CompletionStage<Reply<RemoteStreams>> openStream(
            ServerName server,
            Query<ServerQueryHandler.ChannelOpened> query,
            Duration extraTimeout) {
        return openStream(server, query);
    }

    /**
     * Queries the given servers. Servers that are unreachable or do not reply in time are omitted
     * from the result.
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
