package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;

/**
 * Automatic moves are switched off for a while.
 *
 * @param requestedBy who asked for it, as they said
 */
public record DisarmPeriod(Instant at, @WireName("length") Duration duration, @WireName("by") String requestedBy, String reason) {
    /** For people: the clock that it is read by may be another one. */
    public Instant until() {
        return at.plus(duration);
    }

    /**
     * What is left at {@code now}, when everybody who counted it is gone: never less than nothing
     * and never more than the whole, whatever the two clocks say. A clock that jumped makes it end
     * too early or start afresh; it never makes it last for ever, and nothing but the time of a
     * move depends on it.
     */
    public Duration remaining(Instant now) {
        var remaining = Duration.between(now, until());
        if (remaining.isNegative()) {
            return Duration.ZERO;
        }
        return remaining.compareTo(duration) > 0 ? duration : remaining;
    }

    /** Until when, by whom and why, and how it ends earlier. */
    public String describe() {
        return "automatic failover is disarmed until %s by %s: %s (run belay arm to re-arm it now)"
                .formatted(until(), requestedBy, reason);
    }
}
