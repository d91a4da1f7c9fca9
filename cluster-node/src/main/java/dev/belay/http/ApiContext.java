package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.Singleton;
import java.time.Duration;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** The dependencies shared by the request handlers of one HTTP endpoint. */
public record ApiContext(
        ClusterReader reader,
        EntityRequests entities,
        ServerQueries servers,
        ApiLimits limits,
        Endpoint endpoint,
        TaskRegistry tasks) {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(2);

    public ReplyAwaiter replyAwaiter() {
        return new ReplyAwaiter(limits.requestTimeout());
    }

    /**
     * Responds with a value from this node's local view of the cluster. A header indicates whether
     * that view is up to date.
     */
    public HttpResponse respondWith(Object value) {
        return Responses.json(200, value, Responses.freshnessHeader(reader.isCaughtUp()));
    }

    /**
     * Returns the state of an entity that exists once per cluster, such as the list of accounts.
     */
    public <S> S state(Singleton<?, ?, S> singleton) {
        return reader.state(singleton);
    }

    /**
     * Sends a caller's request to an entity that exists once per cluster, and returns its new
     * state. The request must be safe to repeat.
     *
     * @param description what the request does, such as "add a link"
     */
    public <I, S> S submit(
            HttpRequest request, String description, Singleton<I, ?, S> singleton, I input) {
        return replyAwaiter()
                .await(
                        ReplyAwaiter.RequestInfo.idempotent(description, request.getUri().path()),
                        entities.request(
                                singleton,
                                input,
                                Optional.of(Caller.of(request).auditRecord(input))),
                        ReplyAwaiter.asConflict("Nothing was changed."));
    }

    /**
     * Like {@link #submit}, but also waits briefly for this node's copy of the state, which answers
     * the caller's next request.
     */
    public <I, S> S submitAndCatchUp(
            HttpRequest request, String description, Singleton<I, ?, S> singleton, I input) {
        var stored = submit(request, description, singleton, input);
        HandlerGroup.pollUntil(CATCH_UP_TIMEOUT, () -> state(singleton).equals(stored));
        return stored;
    }
}
