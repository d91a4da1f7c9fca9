package dev.belay.replica;

import java.io.IOException;

/**
 * A byte stream that connects to a guest (for example, to its console) or carries the progress of a
 * disk operation. All methods are thread-safe, and {@code read} and {@code write} block.
 */
public interface DataChannel extends AutoCloseable {
    /** Returns the next bytes, or an empty array at the end of the stream. */
    byte[] read() throws IOException;

    void write(byte[] bytes) throws IOException;

    /** Closes the channel and unblocks pending calls. This method is idempotent. */
    @Override
    void close();
}
