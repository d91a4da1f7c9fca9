package dev.belay.qemu.host;

/**
 * Estimates how long an update of the kernel's packet filter takes. Filter entries that pass guest
 * traffic must time out by the end of the server's lease. An entry's timeout starts when the kernel
 * applies the update, so a slow update would make the entry outlive the lease. To prevent that, the
 * caller shortens the timeout by an allowance. The allowance is normally twice the duration of the
 * previous update.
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
     * Returns the time to subtract from the timeout. If the estimate would use up the remaining
     * lease, this method returns {@code minAllowance} instead. Without this fallback, a single slow
     * update could prevent all further updates. The fallback is safe, because the caller checks
     * after the update whether the allowance was sufficient.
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
