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
public final class Admitted {
    private static final AttributeKey<BooleanSupplier> KEY =
            AttributeKey.create("admitted", BooleanSupplier.class);

    private static final Duration BETWEEN_LOOKS = Duration.ofSeconds(1);

    private Admitted() {}

    /**
     * @param still whether they would be let in now
     */
    public static HttpRequest as(HttpRequest request, BooleanSupplier still) {
        return request.addAttribute(KEY, still);
    }

    /** Lets everything through, until they are not let in any more. */
    public static <T> Flow<T, T, NotUsed> whileIn(HttpRequest request) {
        var still = request.getAttribute(KEY).orElse(() -> true);
        var end =
                Source.tick(BETWEEN_LOOKS, BETWEEN_LOOKS, "look")
                        .takeWhile(_ -> still.getAsBoolean())
                        .<T>mapConcat(_ -> java.util.List.of());
        return Flow.<T>create().merge(end, true);
    }

    /** Whether the sender would be let in now. */
    public static boolean isIn(HttpRequest request) {
        return request.getAttribute(KEY).filter(BooleanSupplier::getAsBoolean).isPresent();
    }
}
