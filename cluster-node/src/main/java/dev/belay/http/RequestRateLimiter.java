package dev.belay.http;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * A token bucket that limits the rate of requests, so that a client in a tight loop cannot starve
 * more important work. This class is thread-safe.
 */
public final class RequestRateLimiter {
    private static final double NANOS_PER_SECOND = Duration.ofSeconds(1).toNanos();

    private final ApiLimits.Rate limit;
    private final LongSupplier nanoClock;
    private double availablePermits;
    private long lastRefillNanos;

    /** Creates a limiter with a full bucket. The clock must be monotonic. */
    public RequestRateLimiter(ApiLimits.Rate limit, LongSupplier nanoClock) {
        this.limit = limit;
        this.nanoClock = nanoClock;
        this.availablePermits = limit.burst();
        this.lastRefillNanos = nanoClock.getAsLong();
    }

    public synchronized boolean tryAcquire() {
        long now = nanoClock.getAsLong();
        availablePermits =
                Math.min(
                        limit.burst(),
                        availablePermits
                                + limit.perSecond() * ((now - lastRefillNanos) / NANOS_PER_SECOND));
        lastRefillNanos = now;
        if (availablePermits < 1) {
            return false;
        }
        availablePermits--;
        return true;
    }

    public Problem tooManyRequestsProblem() {
        return new Problem(
                Problem.Code.TOO_MANY_REQUESTS,
                "This node's rate limit of %d requests per second was exceeded. Nothing was changed."
                        .formatted(limit.perSecond()),
                "Wait a second, or use another node. To avoid polling, use GET /api/v1/events/stream.");
    }
}
