package dev.belay.http;

import dev.belay.http.Problem.Code;
import dev.belay.os.Failures;
import java.util.UUID;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.scaladsl.model.EntityStreamException;
import org.apache.pekko.http.scaladsl.model.EntityStreamSizeException;
import org.apache.pekko.http.scaladsl.model.IllegalUriException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The one table from what was thrown to what the caller sees. */
public final class Faults {
    private static final Logger log = LoggerFactory.getLogger(Faults.class);

    private Faults() {}

    public static Problem problem(Throwable thrown, String where) {
        return switch (Failures.unwrap(thrown)) {
            case ProblemException e -> e.problem();
            case IllegalUriException e -> malformed(e.info().summary());
            case EntityStreamSizeException _ -> Bodies.tooLarge();
            case EntityStreamException e -> malformed(e.info().summary());
            case TimeoutException e -> notAnswering(e);
            case Throwable e -> internal(e, where);
        };
    }

    /** What a caller is told whose question got no answer: nothing was to be changed. */
    public static Problem notAnswering(Throwable thrown) {
        return new Problem(
                Code.NOT_ANSWERING,
                "The cluster did not respond in time (%s). Nothing was changed."
                        .formatted(told(thrown)),
                "Try again on this or another node. If the error persists, check /api/v1/health/ready and make sure that the cluster has quorum.");
    }

    /** What a failure says about itself, in one line. */
    public static String told(Throwable thrown) {
        var cause = Failures.unwrap(thrown);
        var message = cause.getMessage();
        if (cause instanceof TimeoutException) {
            return "timeout";
        }
        return message == null
                ? cause.getClass().getSimpleName()
                : message.lines().findFirst().orElse("");
    }

    private static Problem malformed(String what) {
        return new Problem(
                Code.MALFORMED_REQUEST,
                "Invalid HTTP request: " + what,
                "Correct the request. For the API reference, see GET /api/v1/openapi.yaml.");
    }

    private static Problem internal(Throwable thrown, String where) {
        var reference = UUID.randomUUID().toString().substring(0, 8);
        log.error("{} failed, reference {}", where, reference, thrown);
        return new Problem(
                Code.INTERNAL,
                "Internal error in Belay (reference " + reference + ").",
                "Search this node's log for the reference and include that entry in a bug report. In the meantime, try another node.");
    }
}
