package dev.belay.qemu.relay;

/** The four streams of frames between the relay and one NIC of the primary. */
public enum NicStream {
    FROM_NETWORK("a"),
    TO_GUEST("b"),
    FROM_GUEST("c"),
    TO_NETWORK("d");

    /** One letter, because socket paths are limited in length. */
    final String socketSuffix;

    NicStream(String socketSuffix) {
        this.socketSuffix = socketSuffix;
    }
}
