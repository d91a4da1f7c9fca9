package dev.belay.replica;

import java.time.Duration;

/** How a replica is ended. */
public enum StopMode {
    /**
     * Ask the guest to power off until it does; kill it when the time is over that its VM has for
     * that.
     */
    SHUTDOWN,
    /**
     * Ask the guest likewise, but wait no longer than {@link #SERVER_SHUTDOWN_TIMEOUT}: the server is shut down.
     */
    LEAVE,
    /** Kill QEMU without asking the guest. */
    KILL;

    /**
     * A server that is shut down has other things to end, too, and is itself killed after a while.
     */
    public static final Duration SERVER_SHUTDOWN_TIMEOUT = Duration.ofSeconds(30);
}
