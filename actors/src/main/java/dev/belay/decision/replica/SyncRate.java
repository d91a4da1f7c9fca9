package dev.belay.decision.replica;

/**
 * Decides how fast a sync may send. The limit is halved while the sync delays other traffic, and
 * grows again afterward. All rates are in bytes per second.
 *
 * @param limit the allowed rate, or {@link #UNLIMITED}
 * @param peak the highest rate that the sync has reached
 * @param slowLinkBandwidth the measured bandwidth if the link is the bottleneck, or else 0
 * @param delayedIntervals how often the limit was lowered since it was last lifted
 */
public record SyncRate(long limit, long peak, long slowLinkBandwidth, int delayedIntervals) {
    /** QEMU uses the same value. */
    public static final long UNLIMITED = 0;

    static final long MIN_LIMIT = 128 << 10;

    private static final int INTERVALS_BETWEEN_PEAK_MEASUREMENTS = 20;

    public static final SyncRate FULL_SPEED = new SyncRate(UNLIMITED, 0, 0, 0);

    /** Returns the initial rate on a link that is so slow that the sync would fill it at once. */
    public static SyncRate onSlowLink(long bandwidth, int syncCount) {
        return new SyncRate(
                Math.max(MIN_LIMIT, bandwidth / 3 / syncCount), bandwidth, bandwidth, 0);
    }

    /**
     * Returns the rate after an interval in which other traffic was delayed.
     *
     * @param maxSlowdown the factor by which the limit may fall below the peak. The delay may have
     *     another cause, and the sync must finish even then.
     */
    public SyncRate slower(long throughput, int maxSlowdown) {
        if (throughput <= 0) {
            return this;
        }
        if (slowLinkBandwidth == 0 && delayedIntervals >= INTERVALS_BETWEEN_PEAK_MEASUREMENTS) {
            // Under a limit, a peak that was measured too low would never be corrected.
            return new SyncRate(UNLIMITED, peak, 0, 0);
        }
        // If throughput is far below the lowest allowed limit, the link or a disk has slowed down.
        boolean isPeakOutdated = throughput < peak / maxSlowdown / 2;
        long newPeak =
                Math.max(Math.max(slowLinkBandwidth, throughput), isPeakOutdated ? peak / 4 : peak);
        long current = limit == UNLIMITED ? throughput : Math.min(limit, throughput);
        long floor = Math.max(MIN_LIMIT, newPeak / maxSlowdown);
        return new SyncRate(
                Math.max(floor, current / 2), newPeak, slowLinkBandwidth, delayedIntervals + 1);
    }

    /** Returns the rate after an interval without delays. A limit that has no effect is lifted. */
    public SyncRate faster(long throughput) {
        long newPeak = Math.max(peak, throughput);
        return limit == UNLIMITED || limit > 2 * newPeak
                ? new SyncRate(UNLIMITED, newPeak, slowLinkBandwidth, 0)
                : new SyncRate(limit + limit / 4, newPeak, slowLinkBandwidth, delayedIntervals);
    }
}
