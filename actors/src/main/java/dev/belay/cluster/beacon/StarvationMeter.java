package dev.belay.cluster.beacon;

import java.time.Duration;
import java.util.Arrays;

/**
 * Estimates how long this process may stall for lack of CPU time, from how late its timer wakes up.
 * A garbage collection that normally takes 0.1 s takes seconds on a twentieth of a core.
 */
final class StarvationMeter {
    static final int MAX_ALLOWANCE = 50;

    private static final int WINDOW = 24;

    /** A few late wakeups are pauses, which say nothing about the future. */
    private static final int IGNORED_OUTLIERS = 5;

    private static final int HARMLESS_MILLIS = 15;

    private final long[] latenessMillis = new long[WINDOW];
    private int next;

    /**
     * Returns how many more beacons than usual this node may miss: one per millisecond of lateness.
     */
    int allowanceAfter(Duration lateness) {
        latenessMillis[next] = lateness.toMillis();
        next = (next + 1) % WINDOW;
        var sorted = latenessMillis.clone();
        Arrays.sort(sorted);
        return Math.clamp(
                sorted[WINDOW - 1 - IGNORED_OUTLIERS] - HARMLESS_MILLIS, 0, MAX_ALLOWANCE);
    }
}
