package dev.belay.chaos;

import dev.belay.chaos.RecordingClient.Workload;
import java.io.IOException;
import java.time.Duration;

/**
 * How clients talk to one kind of guest. Whatever its programs are, the judge reads the same of
 * them: an echo with its number on the connection, the numbers of lines on the disk, which boot it
 * is.
 */
interface GuestProtocol {
    /** A connection to a guest. */
    interface Connection extends AutoCloseable {
        /**
         * @throws IOException if the connection is lost
         */
        String request(String text) throws IOException;

        @Override
        void close() throws IOException;
    }

    /** Takes what is on a guest's disk. */
    @FunctionalInterface
    interface LineConsumer {
        /**
         * @return false: nothing more is wanted
         */
        boolean accept(long number, String line);
    }

    /**
     * @param timeout after which a reply is lost
     */
    Connection connect(String address, Workload workload, Duration timeout) throws IOException;

    /** The number of the last line on the guest's disk. */
    long lineCount(String address) throws IOException;

    /** Reads all lines on the guest's disk, in their order. */
    void readLines(String address, LineConsumer consumer) throws IOException;

    /** How long such a guest may take to boot. */
    Duration bootTimeout();
}
