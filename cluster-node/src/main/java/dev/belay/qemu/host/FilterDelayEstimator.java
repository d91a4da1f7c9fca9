package dev.belay.qemu.host;

/**
 * Estimates how long an update of the kernel's packet filter takes. The filter may pass guest
 * traffic only until the server's lease expires, but a filter entry's timeout starts only when the
 * kernel applies the update. The caller therefore shortens the timeout by an allowance, which is
 * twice the duration of the previous update.
 *
 * <p>All values are in nanoseconds. This class is not thread-safe.
 */
public final class FilterDelayEstimator {
    private final long minAllowance;
    private long lastDuration;

    public FilterDelayEstimator(long minAllowance) {
        this.minAllowance = minAllowance;
    }

    /**
     * Returns the time to subtract from the timeout. If the estimate would use up the whole lease,
     * the minimum is returned instead, so that a single slow update cannot prevent all further
     * updates. This is safe because the caller checks afterward whether the allowance was
     * sufficient.
     *
     * @param remainingLease the longest time for which any filter entry may still pass traffic
     */
    public long allowance(long remainingLease) {
        var estimate = Math.max(minAllowance, 2 * lastDuration);
        return estimate < remainingLease ? estimate : minAllowance;
    }

    public void recordDuration(long duration) {
        lastDuration = duration;
    }
}
