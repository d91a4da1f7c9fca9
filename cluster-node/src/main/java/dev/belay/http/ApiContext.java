package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.Singleton;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** What the handlers of one listening endpoint work with. */
public record ApiContext(
        ClusterReader reader,
        EntityRequests entities,
        ServerQueries servers,
        ApiLimits limits,
        Endpoint endpoint,
        TaskRegistry tasks) {
    public ReplyAwaiter replyAwaiter() {
        return new ReplyAwaiter(limits.requestTimeout());
    }

    /** Answers with what this node knows, and says whether that may be out of date. */
    public HttpResponse respondWith(Object value) {
        return Responses.json(200, value, Responses.currentHeader(reader.isCurrent()));
    }

    public <S> S state(Singleton<?, ?, S> singleton) {
        return reader.state(singleton);
    }
}
