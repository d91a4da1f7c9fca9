package dev.belay.decision.server;

import java.time.Duration;
import java.util.Optional;

/**
 * Gives silent servers time to reconnect after this node's own isolation has ended, because the
 * ports of a switch come up seconds apart. It only delays suspicion (safety rule 13). Times are
 * monotonic.
 */
public record ReconnectGrace(Optional<Duration> isolatedSince, Optional<Duration> lastIsolatedAt) {
    public static final ReconnectGrace NONE =
            new ReconnectGrace(Optional.empty(), Optional.empty());

    /** An election after the other server's failure also looks like isolation, but is shorter. */
    private static final Duration MIN_ISOLATION = Duration.ofSeconds(2);

    /** Records the latest result of {@link IsolationCheck}. */
    public ReconnectGrace update(boolean isIsolated, Duration now) {
        if (!isIsolated) {
            return new ReconnectGrace(Optional.empty(), lastIsolatedAt);
        }
        var since = isolatedSince.orElse(now);
        return new ReconnectGrace(
                Optional.of(since),
                now.minus(since).compareTo(MIN_ISOLATION) > 0 ? Optional.of(now) : lastIsolatedAt);
    }

    public boolean isActive(Duration now, Duration length) {
        return lastIsolatedAt.filter(at -> now.minus(at).compareTo(length) < 0).isPresent();
    }
}
