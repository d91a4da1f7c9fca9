package dev.belay.replica;

/** A memory copy was given up, because the guest writes its memory faster than it can be sent. */
public final class BusyGuestException extends HypervisorException {
    private static final long serialVersionUID = 1L;

    public BusyGuestException(String message) {
        super(message, true);
    }
}
