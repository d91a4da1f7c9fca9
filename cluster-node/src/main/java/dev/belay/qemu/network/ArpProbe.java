package dev.belay.qemu.network;

import java.io.IOException;

/** An ARP request that has been sent. */
public interface ArpProbe extends AutoCloseable {
    /** Returns whether a reply has arrived, without waiting. */
    boolean hasReply() throws IOException;

    @Override
    void close();
}
