package dev.belay.qemu.relay;

import java.nio.ByteBuffer;

/** An Ethernet frame that a guest has sent, with the parts that the comparison needs. */
sealed interface Frame {
    /** Returns the whole frame in the format of {@link FrameReader}. */
    ByteBuffer message();

    /** Identifies the addresses, protocol and ports. Frames with the same key keep their order. */
    String flowKey();

    /** A segment of an established TCP connection. Each guest may split its bytes differently. */
    record Segment(
            ByteBuffer message,
            String flowKey,
            int sequence,
            int acknowledgment,
            boolean isFin,
            ByteBuffer payload)
            implements Frame {
        int length() {
            return payload.remaining();
        }

        int endSequence() {
            return sequence + length();
        }

        boolean isBareAck() {
            return length() == 0 && !isFin;
        }
    }

    /** Any other frame. Both guests must send exactly the same content. */
    record Opaque(ByteBuffer message, String flowKey, ByteBuffer content, Handshake handshake)
            implements Frame {}

    enum Handshake {
        NONE,
        SYN,
        SYN_ACK
    }
}
