package dev.belay.http;

import dev.belay.http.Problem.Code;
import dev.belay.os.FutureFailures;
import java.util.UUID;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.scaladsl.model.EntityStreamException;
import org.apache.pekko.http.scaladsl.model.EntityStreamSizeException;
import org.apache.pekko.http.scaladsl.model.IllegalUriException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Maps exceptions to the error responses ({@link Problem}s) that API clients receive. */
public final class ExceptionMapper {
    private static final Logger log = LoggerFactory.getLogger(ExceptionMapper.class);

    private ExceptionMapper() {}

    public static Problem toProblem(Throwable failure, String operation) {
        return switch (FutureFailures.unwrap(failure)) {
            case ProblemException e -> e.problem();
            case IllegalUriException e -> malformed(e.info().summary());
            case EntityStreamSizeException _ -> BodyReader.tooLargeProblem();
            case EntityStreamException e -> malformed(e.info().summary());
            case TimeoutException e -> notResponding(e);
            case Throwable e -> internalError(e, operation);
        };
    }

    /**
     * Returns the problem for a query that got no response. Use it only if the request has changed
     * nothing.
     */
    public static Problem notResponding(Throwable failure) {
        return new Problem(
                Code.NOT_RESPONDING,
                "The cluster did not respond in time (%s). Nothing was changed."
                        .formatted(summarize(failure)),
                "Try again on this or another node. If the error persists, check /api/v1/health/ready and make sure that the cluster has quorum.");
    }

    /** Returns a one-line description of a failure. */
    public static String summarize(Throwable failure) {
        var cause = FutureFailures.unwrap(failure);
        var message = cause.getMessage();
        if (cause instanceof TimeoutException) {
            return "timeout";
        }
        return message == null
                ? cause.getClass().getSimpleName()
                : message.lines().findFirst().orElse("");
    }

    private static Problem malformed(String detail) {
        return new Problem(
                Code.MALFORMED_REQUEST,
                "Invalid HTTP request: " + detail,
                "Correct the request. For the API reference, see GET /api/v1/openapi.yaml.");
    }

    private static Problem internalError(Throwable failure, String operation) {
        var reference = UUID.randomUUID().toString().substring(0, 8);
        log.error("{} failed, reference {}", operation, reference, failure);
        return new Problem(
                Code.INTERNAL,
                "Internal error in Belay (reference " + reference + ").",
                "Search this node's log for the reference and include that entry in a bug report. In the meantime, try another node.");
    }
}
