package dev.belay.replica;

import java.time.Duration;

/** How a VM's process is stopped. */
public enum StopMode {
    /**
     * Repeatedly asks the guest to power off, and kills it when the VM's shutdown timeout expires.
     */
    SHUTDOWN,
    /**
     * Used when the server itself is shutting down. It works like {@link #SHUTDOWN}, but waits at
     * most {@link #SERVER_SHUTDOWN_TIMEOUT}.
     */
    SERVER_SHUTDOWN,
    /** Kills QEMU without notifying the guest. */
    KILL;

    /**
     * This timeout is short because the node process has further shutdown steps to complete before
     * the operating system kills it.
     */
    public static final Duration SERVER_SHUTDOWN_TIMEOUT = Duration.ofSeconds(30);
}
