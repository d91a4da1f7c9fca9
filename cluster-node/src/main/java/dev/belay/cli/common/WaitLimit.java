package dev.belay.cli.common;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Limits how long a command waits. An explicit {@code --timeout} counts all elapsed time. The
 * default limit does not count time spent copying data, because the server itself aborts a copy
 * that stalls.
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

    /**
     * Counts the time since the previous call, and returns whether the limit is exceeded. Call this
     * after each poll, with the total elapsed time.
     */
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
