package dev.belay.qemu.host;

/**
 * How much of a lease is given away for the time that the kernel may take to hear of it: twice what
 * it took last, under load more than on a quiet machine. All in nanoseconds. Not thread-safe.
 */
public final class FilterDelayEstimator {
    private final long minAllowance;
    private long lastDuration;

    /**
     * @param minAllowance the least that is given away
     */
    public FilterDelayEstimator(long minAllowance) {
        this.minAllowance = minAllowance;
    }

    /**
     * Whoever tells the kernel looks afterwards whether this was enough. So one long stall is
     * forgotten when nothing would be left of a lease: else nobody would ever try again, and find
     * that it is over.
     *
     * @param remainingLease the longest that anything may stay open
     */
    public long allowance(long remainingLease) {
        var estimate = Math.max(minAllowance, 2 * lastDuration);
        return estimate < remainingLease ? estimate : minAllowance;
    }

    public void recordDuration(long duration) {
        lastDuration = duration;
    }
}
