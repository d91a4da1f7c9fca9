package dev.belay.http;

import java.util.Map;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.Connection;
import org.apache.pekko.http.javadsl.model.headers.TimeoutAccess;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The response to a request whose handler exceeds the HTTP server's timeout. Pekko's own response
 * is plain text and advises a retry, although the handler keeps running.
 */
final class TimeoutResponse {
    private static final Logger LOG = LoggerFactory.getLogger(TimeoutResponse.class);

    private TimeoutResponse() {}

    static HttpRequest installOn(HttpRequest request) {
        request.getHeader(TimeoutAccess.class)
                .ifPresent(header -> header.timeoutAccess().updateHandler(_ -> create(request)));
        return request;
    }

    private static HttpResponse create(HttpRequest request) {
        var path = request.getUri().getPathString();
        LOG.warn("{} {} timed out; its handler is still running", request.method().name(), path);
        var problem =
                request.method().equals(HttpMethods.GET)
                        ? ExceptionMapper.notResponding(new TimeoutException())
                        : new Problem(
                                Problem.Code.OUTCOME_UNKNOWN,
                                "The node did not finish the request in time. It may have taken effect, or may still do so.",
                                "Check the current state before you retry.",
                                Map.of("safeToRepeat", false));
        // Pekko closes the connection in any case. Without the header, a client could send its next
        // request on that connection, and lose it.
        return Responses.problem(problem, path, Connection.create("close"));
    }
}
