package dev.belay.persistence.raft.voter;

/**
 * Controls whether this voter may vote, start elections, acknowledge entries and report the
 * contents of its journal copy. A voter that starts with an existing log gets the permit only after
 * {@link VoterRollbackDetector} has ruled out a rollback.
 */
final class VotingPermit {
    private volatile boolean granted;
    private boolean revoked;

    boolean isGranted() {
        return granted;
    }

    /**
     * Grants the permit unless it has been revoked. Revocation takes precedence, because a delayed
     * call may arrive after a rollback was detected.
     */
    synchronized void grant() {
        granted = !revoked;
    }

    /** Revokes the permit permanently. */
    synchronized void revoke() {
        revoked = true;
        granted = false;
    }
}
