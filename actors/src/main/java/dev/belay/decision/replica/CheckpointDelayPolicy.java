package dev.belay.decision.replica;

import java.time.Duration;

/**
 * Chooses the delay between the periodic checkpoints of a lockstep VM. A checkpoint pauses the
 * guest while its state is copied from the primary to the secondary.
 *
 * <p>If the primary and the secondary do not both produce a network packet, it is held until the
 * next checkpoint. The VM's latency budget is the longest time that a packet should be held. The
 * delay normally equals this budget, because a shorter delay would only add overhead. It exceeds
 * the budget only if the guest would otherwise be paused more than half of the time.
 */
public final class CheckpointDelayPolicy {
    public static final int MIN_SAMPLE_SIZE = 4;

    private static final int MIN_DELAY_TO_PAUSE_RATIO = 2;

    /** While the delay exceeds the budget, adjustments smaller than this fraction are skipped. */
    private static final double HYSTERESIS_RATIO = 0.2;

    private CheckpointDelayPolicy() {}

    /**
     * Statistics for checkpoints that were taken with the same delay.
     *
     * @param onDemandCheckpoints how many of them were triggered before the delay had elapsed
     */
    public record Sample(int checkpoints, int onDemandCheckpoints, Duration typicalPause) {}

    public record Bounds(Duration shortest, Duration longest) {
        public Bounds {
            if (shortest.compareTo(longest) > 0 || !shortest.isPositive()) {
                throw new IllegalArgumentException(
                        "Bounds must satisfy 0 < shortest <= longest, but are "
                                + shortest
                                + ", "
                                + longest);
            }
        }

        private Duration clamp(Duration delay) {
            return delay.compareTo(shortest) < 0
                    ? shortest
                    : delay.compareTo(longest) > 0 ? longest : delay;
        }
    }

    /** Returns the delay to use from now on, given a sample taken with the current delay. */
    public static Duration nextDelay(
            Duration currentDelay, Sample sample, Duration latencyBudget, Bounds bounds) {
        // If most checkpoints are on demand, changing the delay has no effect.
        if (sample.checkpoints() < MIN_SAMPLE_SIZE
                || 2 * sample.onDemandCheckpoints() > sample.checkpoints()) {
            return currentDelay;
        }
        var preferredDelay = bounds.clamp(latencyBudget);
        var minDelay = bounds.clamp(sample.typicalPause().multipliedBy(MIN_DELAY_TO_PAUSE_RATIO));
        if (minDelay.compareTo(preferredDelay) <= 0) {
            return preferredDelay;
        }
        boolean isNearMinDelay =
                Math.abs(currentDelay.toNanos() - minDelay.toNanos())
                        < HYSTERESIS_RATIO * minDelay.toNanos();
        return isNearMinDelay && currentDelay.compareTo(preferredDelay) > 0
                ? currentDelay
                : minDelay;
    }
}
