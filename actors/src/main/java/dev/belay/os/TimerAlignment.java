package dev.belay.os;

import java.time.Duration;

/**
 * Draws periodic timers toward common instants, because waking a thread costs an idle node more
 * than the work that it wakes for.
 */
public final class TimerAlignment {
    private static final long ORIGIN_NANOS = System.nanoTime();
    private static final long MAX_GRID_NANOS = Duration.ofSeconds(1).toNanos();

    private TimerAlignment() {}

    /** Returns the delay until the next run, which is at most a tenth shorter than the interval. */
    public static Duration nextDelay(Duration interval) {
        return Duration.ofNanos(nextDelay(System.nanoTime() - ORIGIN_NANOS, interval.toNanos()));
    }

    static long nextDelay(long now, long interval) {
        return interval
                - Math.min(
                        (now + interval) % Math.clamp(interval, 1, MAX_GRID_NANOS), interval / 10);
    }
}
