package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;

/**
 * A period during which automatic failover is disarmed (disabled).
 *
 * @param at the start of the period
 */
public record DisarmPeriod(
        Instant at,
        @WireName("length") Duration duration,
        @WireName("by") String requestedBy,
        String reason) {
    /**
     * Returns the end time. It is approximate, because the clocks of different nodes may disagree.
     */
    public Instant until() {
        return at.plus(duration);
    }

    /**
     * Returns the remaining time according to the wall clock. This value is used to recreate the
     * timer that ends the period, and affects only the timing of failovers.
     *
     * <p>The result is clamped between zero and the full duration. A clock jump can therefore
     * shorten or restart the period, but cannot make it endless.
     */
    public Duration remaining(Instant now) {
        var remaining = Duration.between(now, until());
        if (remaining.isNegative()) {
            return Duration.ZERO;
        }
        return remaining.compareTo(duration) > 0 ? duration : remaining;
    }

    public String describe() {
        return "automatic failover is disarmed until %s by %s: %s (run belay arm to re-arm it now)"
                .formatted(until(), requestedBy, reason);
    }
}
