package dev.belay.decision.cluster;

import dev.belay.model.WireName;
import java.time.Duration;
import java.time.Instant;

/**
 * A period during which automatic failover is disabled.
 *
 * @param requestedBy the requester's name, as given in the request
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
     * Returns the remaining time by the wall clock, for use when the original timer has been lost.
     * The result is clamped between zero and the full duration, so a clock jump can shorten or
     * restart the period but never make it endless. Only the timing of failovers depends on this
     * value.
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
