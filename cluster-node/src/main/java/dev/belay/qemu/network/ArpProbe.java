package dev.belay.qemu.network;

import java.io.IOException;

/** An ARP request that has been sent. */
public interface ArpProbe extends AutoCloseable {
    /** Whether a reply has arrived by now. Does not wait. */
    boolean hasReply() throws IOException;

    @Override
    void close();
}
