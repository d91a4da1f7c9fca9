package dev.belay.feature.access;

import static org.awaitility.Awaitility.await;
import static org.awaitility.pollinterval.IterativePollInterval.iterative;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.function.Function;

/**
 * All tests of a JVM share the rate limit on password checks, so another test may have used it up.
 */
public final class PasswordLimit {
    private PasswordLimit() {}

    /**
     * Repeats a request while the limit refuses it. The pause grows, because one request can need
     * three permits, and a refused attempt uses up those that it got.
     */
    public static <T> T waitOut(Callable<T> request, Function<T, String> messageOf) {
        return await().atMost(Duration.ofMinutes(2))
                .pollInSameThread()
                .pollDelay(Duration.ZERO)
                .pollInterval(iterative(pause -> pause.multipliedBy(2), Duration.ofMillis(500)))
                .until(
                        request,
                        result -> !messageOf.apply(result).contains("handling too many logins"));
    }
}
