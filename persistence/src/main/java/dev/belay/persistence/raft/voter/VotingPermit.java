package dev.belay.persistence.raft.voter;

/**
 * Controls whether this voter may vote, start elections, acknowledge entries and report the
 * contents of its log. A voter that starts with an existing log gets the permit only after {@link
 * VoterRollbackDetector} has confirmed that the log was not rolled back.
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

    synchronized void revoke() {
        revoked = true;
        granted = false;
    }
}
