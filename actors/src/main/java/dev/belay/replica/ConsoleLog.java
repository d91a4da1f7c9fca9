package dev.belay.replica;

import dev.belay.model.Epoch;

/**
 * The latest output of a guest's serial console on one server.
 *
 * @param epoch identifies the run of the VM that produced the output; later runs have higher epochs
 * @param text up to {@link #MAX_BYTES} bytes of raw output, which is not safe to print to a
 *     terminal
 */
public record ConsoleLog(Epoch epoch, String text) {
    public static final int MAX_BYTES = 64 * 1024;
}
