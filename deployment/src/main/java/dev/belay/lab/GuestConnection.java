package dev.belay.lab;

import java.io.IOException;

/** A client's connection to a guest, on which it asks one thing after the other. */
public interface GuestConnection extends AutoCloseable {
    /**
     * Asks once, and waits for the reply.
     *
     * @param sequence 1 for the first question, and so on
     * @return whether the reply is the right one
     * @throws IOException if the connection is lost
     */
    boolean exchange(long sequence) throws IOException;

    @Override
    void close() throws IOException;
}
