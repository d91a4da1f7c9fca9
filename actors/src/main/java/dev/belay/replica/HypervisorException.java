package dev.belay.replica;

/** A hypervisor could not do what it was told; the message says what to do about it. */
public final class HypervisorException extends RuntimeException {
    private final boolean retryableElsewhere;
    private final boolean neverRan;
    private final boolean rolledBack;

    /**
     * @param retryableElsewhere whether another server may well succeed where this one did not
     */
    public HypervisorException(String message, boolean retryableElsewhere) {
        super(message);
        this.retryableElsewhere = retryableElsewhere;
        this.neverRan = false;
        this.rolledBack = true;
    }

    private HypervisorException(HypervisorException cause, boolean neverRan, boolean rolledBack) {
        super(cause.getMessage(), cause);
        this.retryableElsewhere = cause.retryableElsewhere;
        this.neverRan = neverRan;
        this.rolledBack = rolledBack;
    }

    /**
     * Of a failed start: the guest's CPUs were never continued, and never will be for this right.
     * The VM's disks hold what they held before, so it may start from other copies of them: to be
     * said only when it is sure.
     */
    public HypervisorException withGuestNeverRan() {
        return new HypervisorException(this, true, rolledBack);
    }

    /** False: it may have run, as far as is known. */
    public boolean guestNeverRan() {
        return neverRan;
    }

    /**
     * Of a failed raise: the primary could not be made an ordinary running replica again. Its guest
     * may stand still until {@link PairOperations#goSolo}.
     */
    public HypervisorException withRollbackFailed() {
        return new HypervisorException(this, neverRan, false);
    }

    public boolean isRolledBack() {
        return rolledBack;
    }

    public boolean isRetryableElsewhere() {
        return retryableElsewhere;
    }
}
