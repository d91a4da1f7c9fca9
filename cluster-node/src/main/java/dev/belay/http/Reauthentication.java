package dev.belay.http;

import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.apache.pekko.NotUsed;
import org.apache.pekko.http.javadsl.model.AttributeKey;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Terminates unbounded streaming responses when the caller's credentials become invalid, for
 * example because the account was removed or the session expired.
 */
public final class Reauthentication {
    private static final AttributeKey<BooleanSupplier> CHECK_ATTRIBUTE =
            AttributeKey.create("admitted", BooleanSupplier.class);

    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

    private Reauthentication() {}

    /** Attaches a check that returns whether the request's credentials are still valid. */
    public static HttpRequest attachCheck(HttpRequest request, BooleanSupplier check) {
        return request.addAttribute(CHECK_ATTRIBUTE, check);
    }

    /** Returns a pass-through flow that completes when the request's credentials become invalid. */
    public static <T> Flow<T, T, NotUsed> whileAuthenticated(HttpRequest request) {
        var check = request.getAttribute(CHECK_ATTRIBUTE).orElse(() -> true);
        var completesOnRejection =
                Source.tick(CHECK_INTERVAL, CHECK_INTERVAL, "look")
                        .takeWhile(_ -> check.getAsBoolean())
                        .<T>mapConcat(_ -> List.of());
        return Flow.<T>create().merge(completesOnRejection, true);
    }

    /** Rechecks the request's credentials. Returns false if no check is attached. */
    public static boolean isAuthenticated(HttpRequest request) {
        return request.getAttribute(CHECK_ATTRIBUTE)
                .filter(BooleanSupplier::getAsBoolean)
                .isPresent();
    }
}
