package dev.belay.http;

import dev.belay.http.Problem.Code;
import org.apache.pekko.event.LoggingAdapter;
import org.apache.pekko.http.ParsingErrorHandler;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.scaladsl.model.ErrorInfo;
import org.apache.pekko.http.scaladsl.model.StatusCode;
import org.apache.pekko.http.scaladsl.settings.ServerSettings;

/**
 * Responds to input that cannot be parsed as an HTTP request. Pekko instantiates this class by
 * name.
 */
public final class MalformedRequestHandler extends ParsingErrorHandler {
    @Override
    public HttpResponse handle(
            StatusCode status, ErrorInfo error, LoggingAdapter log, ServerSettings settings) {
        // Log at debug level, so that clients cannot flood this node's log with garbage.
        log.debug("Malformed request: {}", error.summary());
        var problem =
                new Problem(
                        status.intValue() == 413 ? Code.BODY_TOO_LARGE : Code.MALFORMED_REQUEST,
                        "Invalid HTTP/1.1 request: " + error.summary() + ".",
                        "Correct the request. For the API reference, see GET /api/v1/openapi.yaml.");
        return Responses.problem(problem, "");
    }
}
