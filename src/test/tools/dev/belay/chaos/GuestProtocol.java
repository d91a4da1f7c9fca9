package dev.belay.chaos;

import dev.belay.chaos.RecordingClient.Workload;
import java.io.IOException;
import java.time.Duration;

/**
 * The client protocol for one kind of guest. Every guest provides three services: it echoes text
 * with a per-connection sequence number, appends numbered lines to its disk, and reports its boot
 * ID.
 */
interface GuestProtocol {
    interface Connection extends AutoCloseable {
        /**
         * Sends a request and returns the reply.
         *
         * @throws IOException if the connection is lost
         */
        String request(String text) throws IOException;

        @Override
        void close() throws IOException;
    }

    @FunctionalInterface
    interface LineConsumer {
        /** Returns false to stop reading. */
        boolean accept(long lineNumber, String line);
    }

    /**
     * Connects to the service that the workload uses.
     *
     * @param timeout how long to wait for each reply
     */
    Connection connect(String address, Workload workload, Duration timeout) throws IOException;

    long storedLineCount(String address) throws IOException;

    /** Reads all lines on the guest's disk, in order. */
    void readLines(String address, LineConsumer consumer) throws IOException;

    Duration bootTimeout();
}
