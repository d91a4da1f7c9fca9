package dev.belay.replica;

import java.io.IOException;

/**
 * A connection to a guest through one of its doors, or to work on its disks that tells how far it
 * is. All but {@code close} wait, and any thread may call.
 */
public interface GuestChannel extends AutoCloseable {
    /** The next bytes that the guest sends; none: there will be no more. */
    byte[] read() throws IOException;

    void write(byte[] bytes) throws IOException;

    /** Ends what waits, too. Closing it twice is harmless. */
    @Override
    void close();
}
