package dev.belay.http;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Limits how many requests a node answers, so that nobody's loop takes its processor from more
 * important work. Thread-safe.
 *
 * <p>A bucket that leaks: each request takes a part of it, and each moment gives some back.
 */
public final class RequestRate {
    private static final double SECOND = Duration.ofSeconds(1).toNanos();

    private final Limits.Rate limit;
    private final LongSupplier clock;
    private double left;
    private long at;

    /**
     * @param clock in nanoseconds; never jumps
     */
    public RequestRate(Limits.Rate limit, LongSupplier clock) {
        this.limit = limit;
        this.clock = clock;
        this.left = limit.atOnce();
        this.at = clock.getAsLong();
    }

    public synchronized boolean admitsOneMore() {
        long now = clock.getAsLong();
        left = Math.min(limit.atOnce(), left + limit.perSecond() * ((now - at) / SECOND));
        at = now;
        if (left < 1) {
            return false;
        }
        left--;
        return true;
    }

    public Problem refusal() {
        return new Problem(
                Problem.Code.TOO_MANY_REQUESTS,
                "This node's rate limit of %d requests per second was exceeded. Nothing was changed."
                        .formatted(limit.perSecond()),
                "Wait a second, or use another node. To avoid polling, use GET /api/v1/events/stream.");
    }
}
