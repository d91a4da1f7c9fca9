package dev.belay.http;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.apache.pekko.NotUsed;
import org.apache.pekko.http.javadsl.model.AttributeKey;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Ends an answer that would never end by itself, when whoever asked for it is not let in any more:
 * an account is taken away, or a login is over.
 */
public final class Reauthentication {
    private static final AttributeKey<BooleanSupplier> KEY =
            AttributeKey.create("admitted", BooleanSupplier.class);

    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

    private Reauthentication() {}

    /**
     * @param check whether they would be let in now
     */
    public static HttpRequest attachCheck(HttpRequest request, BooleanSupplier check) {
        return request.addAttribute(KEY, check);
    }

    /** Lets everything through, until they are not let in any more. */
    public static <T> Flow<T, T, NotUsed> whileAuthenticated(HttpRequest request) {
        var check = request.getAttribute(KEY).orElse(() -> true);
        var untilRejected =
                Source.tick(CHECK_INTERVAL, CHECK_INTERVAL, "look")
                        .takeWhile(_ -> check.getAsBoolean())
                        .<T>mapConcat(_ -> java.util.List.of());
        return Flow.<T>create().merge(untilRejected, true);
    }

    /** Whether the sender would be let in now. */
    public static boolean isAuthenticated(HttpRequest request) {
        return request.getAttribute(KEY).filter(BooleanSupplier::getAsBoolean).isPresent();
    }
}
