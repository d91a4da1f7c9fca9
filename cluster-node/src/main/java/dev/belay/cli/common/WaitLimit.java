package dev.belay.cli.common;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How long a command waits. The user's {@code --timeout} counts all time. The default leaves out
 * the time spent copying, because the server fails a copy that stops making progress.
 */
public final class WaitLimit {
    private final Duration limit;
    private final boolean includesCopyTime;
    private Duration countedTime = Duration.ZERO;
    private Duration previousElapsed = Duration.ZERO;

    public WaitLimit(@Nullable Integer explicitSeconds, int defaultSeconds) {
        this.limit = Duration.ofSeconds(explicitSeconds == null ? defaultSeconds : explicitSeconds);
        this.includesCopyTime = explicitSeconds != null;
    }

    /** Call it after each poll, with the time since the wait began. */
    public boolean isExceeded(Duration elapsed, boolean isCopying) {
        if (includesCopyTime || !isCopying) {
            countedTime = countedTime.plus(elapsed.minus(previousElapsed));
        }
        previousElapsed = elapsed;
        return countedTime.compareTo(limit) >= 0;
    }

    public long seconds() {
        return limit.toSeconds();
    }
}
