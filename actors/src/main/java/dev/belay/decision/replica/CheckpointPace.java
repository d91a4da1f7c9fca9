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
public final class CheckpointPace {
    /** Fewer checkpoints say nothing. */
    public static final int FEWEST = 4;

    private static final int LEAST_DELAY_IN_PAUSES = 2;

    /** A delay beyond the budget stays as it is while the wanted one differs by less. */
    private static final double MUCH = 0.2;

    private CheckpointPace() {}

    /**
     * Some checkpoints with the same delay.
     *
     * @param asked of them those that something asked for before their time
     * @param pause the typical one
     */
    public record Seen(int checkpoints, int asked, Duration pause) {}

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

        private Duration within(Duration delay) {
            return delay.compareTo(shortest) < 0
                    ? shortest
                    : delay.compareTo(longest) > 0 ? longest : delay;
        }
    }

    /**
     * The delay from here on.
     *
     * @param now the delay that the checkpoints were seen with
     */
    public static Duration next(Duration now, Seen seen, Duration budget, Bounds bounds) {
        // Checkpoints that are asked for do not wait for the delay, so it makes no difference.
        if (seen.checkpoints() < FEWEST || 2 * seen.asked() > seen.checkpoints()) {
            return now;
        }
        var usual = bounds.within(budget);
        var least = bounds.within(seen.pause().multipliedBy(LEAST_DELAY_IN_PAUSES));
        if (least.compareTo(usual) <= 0) {
            return usual;
        }
        boolean near = Math.abs(now.toNanos() - least.toNanos()) < MUCH * least.toNanos();
        return near && now.compareTo(usual) > 0 ? now : least;
    }
}
