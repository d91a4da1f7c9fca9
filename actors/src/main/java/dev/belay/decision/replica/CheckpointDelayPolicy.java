package dev.belay.decision.replica;

import java.time.Duration;

/**
 * How long it is from one checkpoint of a VM in lockstep to the next when nothing asks for one.
 *
 * <p>What only one of the two copies has said yet waits for the next checkpoint, and each
 * checkpoint pauses the guest. So the delay is as long as a VM's packets may wait, which is its
 * budget: a shorter one costs more, also where pauses are short. It is longer only where the guest
 * would be paused for more than half of the time.
 */
public final class CheckpointDelayPolicy {
    /** Fewer checkpoints say nothing. */
    public static final int MIN_SAMPLE_SIZE = 4;

    private static final int MIN_DELAY_TO_PAUSE_RATIO = 2;

    /** A delay beyond the budget stays as it is while the wanted one differs by less. */
    private static final double HYSTERESIS_RATIO = 0.2;

    private CheckpointDelayPolicy() {}

    /**
     * Some checkpoints with the same delay.
     *
     * @param onDemand of them those that something asked for before their time
     * @param typicalPause the typical one
     */
    public record Sample(int checkpoints, int onDemand, Duration typicalPause) {}

    /** What the delay may be. */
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

    /**
     * The delay from here on.
     *
     * @param currentDelay the delay that the checkpoints were seen with
     */
    public static Duration nextDelay(Duration currentDelay, Sample sample, Duration budget, Bounds bounds) {
        // Checkpoints that are asked for do not wait for the delay, so it makes no difference.
        if (sample.checkpoints() < MIN_SAMPLE_SIZE || 2 * sample.onDemand() > sample.checkpoints()) {
            return currentDelay;
        }
        var preferredDelay = bounds.clamp(budget);
        var minDelay = bounds.clamp(sample.typicalPause().multipliedBy(MIN_DELAY_TO_PAUSE_RATIO));
        if (minDelay.compareTo(preferredDelay) <= 0) {
            return preferredDelay;
        }
        boolean isNearMinDelay = Math.abs(currentDelay.toNanos() - minDelay.toNanos()) < HYSTERESIS_RATIO * minDelay.toNanos();
        return isNearMinDelay && currentDelay.compareTo(preferredDelay) > 0 ? currentDelay : minDelay;
    }
}
