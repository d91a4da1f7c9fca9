package dev.belay.replica;

/**
 * A step failed because the peer's heartbeats had stopped. It is not reported, because the report
 * would overtake the claim that waits for the quorum (safety rule 7).
 */
public final class PeerSilentException extends HypervisorException {
    private static final long serialVersionUID = 1L;

    public PeerSilentException() {
        super("the servers lost contact", true);
    }
}
