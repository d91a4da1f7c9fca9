package dev.belay.replica;

import dev.belay.model.Epoch;

/**
 * What a guest wrote last to its serial console on one server.
 *
 * @param epoch by which right it ran there; the newest is the last that ran
 * @param text as the guest wrote it: not fit for a terminal. At most {@link #MAX_BYTES} bytes of it
 */
public record ConsoleLog(Epoch epoch, String text) {
    public static final int MAX_BYTES = 64 * 1024;
}
