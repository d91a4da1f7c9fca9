package dev.belay.admin;

import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerDesk;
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

/** Asks servers the questions of {@link ServerDesk}. */
public interface ServerQueries {
    /** The usual time to wait for an answer. */
    Duration TIMEOUT = Duration.ofSeconds(3);

    /** Creates a question, given where the answer goes. */
    interface Question<A> extends Function<ActorRef<A>, ServerNode.Message> {}

    /** Returns the servers that this node hears, including itself. */
    List<ServerName> reachable();

    /** Fails if the server does not answer in time. */
    <A> CompletionStage<A> ask(ServerName server, Question<A> question, Duration timeout);

    /** Asks a question that opens a stream. Closing either direction closes both. */
    CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Question<ServerDesk.GuestOpened> question);

    /** Like the other {@code open}, for a stream that may take this much longer to open. */
    default CompletionStage<Reply<GuestStreams>> open(
            ServerName server, Question<ServerDesk.GuestOpened> question, Duration extra) {
        return open(server, question);
    }

    /**
     * Asks those of the servers that are reachable, and leaves out any that do not answer in time.
     */
    default <A> CompletionStage<Map<ServerName, A>> askEach(
            Collection<ServerName> servers, Question<A> question, Duration timeout) {
        var answers = new ConcurrentHashMap<ServerName, A>();
        var asked =
                reachable().stream()
                        .filter(servers::contains)
                        .map(server ->
                                ask(server, question, timeout)
                                        .thenAccept(answer -> answers.put(server, answer))
                                        .toCompletableFuture())
                        .toArray(CompletableFuture[]::new);
        return CompletableFuture.allOf(asked).handle((_, _) -> Map.copyOf(answers));
    }

    default <A> CompletionStage<Map<ServerName, A>> askAll(Question<A> question) {
        return askEach(reachable(), question, TIMEOUT);
    }
}
