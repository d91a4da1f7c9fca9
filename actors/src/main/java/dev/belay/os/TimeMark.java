package dev.belay.os;

import java.time.Duration;

/**
 * An immutable point on this process's monotonic clock: a deadline, or the start of a measurement.
 *
 * <p>The monotonic clock stops while the machine is suspended. Leases must count that time too, so
 * they use {@link BootClock} instead.
 */
public final class TimeMark {
    private final long nanos;

    private TimeMark(long nanos) {
        this.nanos = nanos;
    }

    public static TimeMark now() {
        return new TimeMark(System.nanoTime());
    }

    public static TimeMark after(Duration delay) {
        return new TimeMark(System.nanoTime() + delay.toNanos());
    }

    public boolean hasPassed() {
        return System.nanoTime() - nanos >= 0;
    }

    public boolean isOlderThan(Duration age) {
        return System.nanoTime() - nanos > age.toNanos();
    }

    public Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - nanos);
    }

    /** Returns the time until this mark, or zero once it has passed. */
    public Duration remaining() {
        return Duration.ofNanos(Math.max(0, nanos - System.nanoTime()));
    }
}
