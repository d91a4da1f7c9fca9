package dev.belay.lab;

import java.io.IOException;

/** A test client's request-reply connection to a guest. */
public interface GuestConnection extends AutoCloseable {
    /**
     * Sends one request and waits for the reply.
     *
     * @param sequence the request's sequence number, starting at 1
     * @return whether the reply is correct
     * @throws IOException if the connection is lost
     */
    boolean sendAndCheckReply(long sequence) throws IOException;

    @Override
    void close() throws IOException;
}
