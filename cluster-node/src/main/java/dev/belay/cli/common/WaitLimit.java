package dev.belay.cli.common;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Limits how long a command waits. An explicit {@code --timeout} applies to all elapsed time. The
 * default limit excludes time spent copying data, which may be long. The server itself aborts a
 * stalled copy.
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
     * Returns whether the limit is exceeded. Call this after each poll, with the total elapsed
     * time.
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
