package dev.belay.replica;

/** Thrown when a hypervisor operation fails. The message includes a remedy. */
public final class HypervisorException extends RuntimeException {
    private final boolean retryableElsewhere;
    private final boolean neverRan;
    private final boolean rolledBack;

    /**
     * Creates an exception.
     *
     * @param retryableElsewhere whether the operation might succeed on another server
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
     * Returns an equivalent exception that also states that the guest's CPUs never ran, and never
     * will as a result of this start attempt. The disks are then unchanged, so the VM may start
     * from a disk copy on another server. Callers must use this method only if they are certain.
     */
    public HypervisorException withGuestNeverRan() {
        return new HypervisorException(this, true, rolledBack);
    }

    /** Returns true only if the guest is known never to have run. */
    public boolean guestNeverRan() {
        return neverRan;
    }

    /**
     * Returns an equivalent exception that also states that the rollback failed: after a failed
     * sync to a second server, the primary could not return to standalone operation. The guest may
     * stay paused until {@link PairOperations#goSolo} is called.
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
