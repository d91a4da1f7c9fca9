package dev.belay.replica;

/** Thrown when a hypervisor operation fails. The message is written for the operator. */
public sealed class HypervisorException extends RuntimeException
        permits BusyGuestException, UnreportedFailureException {
    private final boolean retryableElsewhere;
    private final boolean neverRan;
    private final boolean rolledBack;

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
     * Returns a copy of this exception that also reports that the guest never ran. The disks are
     * then unchanged, so the VM may still start from their other up-to-date copies. The caller must
     * be certain that the failed start has not run the guest and never will.
     */
    public HypervisorException withGuestNeverRan() {
        return new HypervisorException(this, true, rolledBack);
    }

    /** Returns true only if the guest is known never to have run. */
    public boolean guestNeverRan() {
        return neverRan;
    }

    /**
     * Returns a copy of this exception that also reports a failed rollback. This means that a sync
     * to a second server failed, and the primary could not return to running alone. The guest might
     * stay paused until {@link PairOperations#goSolo} tries again.
     */
    public HypervisorException withRollbackFailed() {
        return new HypervisorException(this, neverRan, false);
    }

    /** Returns true if the failed operation was undone, or if there was nothing to undo. */
    public boolean isRolledBack() {
        return rolledBack;
    }

    public boolean isRetryableElsewhere() {
        return retryableElsewhere;
    }
}
