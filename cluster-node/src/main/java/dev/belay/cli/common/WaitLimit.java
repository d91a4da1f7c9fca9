package dev.belay.cli.common;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How long a command waits. The user's {@code --timeout} counts all time. The default leaves out
 * the time spent copying, because the server fails a copy that stops making progress.
 */
public final class WaitLimit {
    private final Duration limit;
    private final boolean countsCopying;
    private Duration counted = Duration.ZERO;
    private Duration previous = Duration.ZERO;

    public WaitLimit(@Nullable Integer givenSeconds, int defaultSeconds) {
        this.limit = Duration.ofSeconds(givenSeconds == null ? defaultSeconds : givenSeconds);
        this.countsCopying = givenSeconds != null;
    }

    /** Call it after each poll, with the time since the wait began. */
    public boolean isExceeded(Duration elapsed, boolean isCopying) {
        if (countsCopying || !isCopying) {
            counted = counted.plus(elapsed.minus(previous));
        }
        previous = elapsed;
        return counted.compareTo(limit) >= 0;
    }

    public long seconds() {
        return limit.toSeconds();
    }
}
