package dev.belay.chaos;

import dev.belay.chaos.Talk.Manner;
import java.io.IOException;
import java.time.Duration;

/**
 * How clients talk to one kind of guest. Whatever its programs are, the judge reads the same of
 * them: an echo with its number on the connection, the numbers of lines on the disk, which boot it
 * is.
 */
interface Language {
    /** A connection to a guest. */
    interface Exchange extends AutoCloseable {
        /**
         * @throws IOException if the connection is lost
         */
        String ask(String text) throws IOException;

        @Override
        void close() throws IOException;
    }

    /** Takes what is on a guest's disk. */
    @FunctionalInterface
    interface Reader {
        /**
         * @return false: nothing more is wanted
         */
        boolean take(long number, String line);
    }

    /**
     * @param patience after which a reply is lost
     */
    Exchange connect(String address, Manner manner, Duration patience) throws IOException;

    /** The number of the last line on the guest's disk. */
    long length(String address) throws IOException;

    /** Reads all lines on the guest's disk, in their order. */
    void read(String address, Reader reader) throws IOException;

    /** How long such a guest may take to boot. */
    Duration boot();
}
