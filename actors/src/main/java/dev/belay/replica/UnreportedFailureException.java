package dev.belay.replica;

/**
 * A step failed because the pair broke or QEMU exited, which has a report of its own. Reporting the
 * step could outdate the peer's copy first, for example before a claim has heard from the quorum
 * (safety rule 7).
 */
public final class UnreportedFailureException extends HypervisorException {
    private static final long serialVersionUID = 1L;

    public UnreportedFailureException(String message) {
        super(message, true);
    }
}
