package dev.belay.persistence.raft;

/**
 * Whether this voter has a say: only then it votes, stands for election, acknowledges entries, and
 * tells others what its copy of the journal holds. A voter that starts with a log has none until it
 * knows that its folder was not set back, see {@link VoterRollbackDetector}.
 */
final class VotingPermit {
    private volatile boolean granted;
    private boolean revoked;

    boolean isGranted() {
        return granted;
    }

    /** Without effect once it was taken: what was found out by then may be told late. */
    synchronized void grant() {
        granted = !revoked;
    }

    /** For good. */
    synchronized void revoke() {
        revoked = true;
        granted = false;
    }
}
