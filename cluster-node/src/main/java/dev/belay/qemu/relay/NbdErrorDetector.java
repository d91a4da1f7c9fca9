package dev.belay.qemu.relay;

import java.nio.ByteBuffer;

/**
 * Finds error replies in the stream from an NBD server. Each header starts with a magic number that
 * determines its size. QEMU negotiates structured replies, so a simple reply has no payload.
 */
final class NbdErrorDetector {
    private static final int GREETING = 0x4e42444d;
    private static final int OPTION_REPLY = 0x0003e889;
    private static final int SIMPLE_REPLY = 0x67446698;
    private static final int STRUCTURED_REPLY = 0x668e33ef;
    private static final int EXTENDED_REPLY = 0x6e8a278c;

    private final ByteBuffer header = ByteBuffer.allocate(32);
    private long payloadBytes;

    /** Returns whether this part of the stream completes an error reply or an unknown header. */
    boolean containsError(ByteBuffer data) {
        int offset = data.position();
        while (offset < data.limit()) {
            if (payloadBytes > 0) {
                int count = (int) Math.min(payloadBytes, data.limit() - offset);
                offset += count;
                payloadBytes -= count;
            } else if (header.put(data.get(offset++)).position() == headerBytes()) {
                header.clear();
                if (isError()) {
                    return true;
                }
                payloadBytes = declaredPayloadBytes();
            }
        }
        return false;
    }

    private int headerBytes() {
        return switch (header.getInt(0)) {
            case GREETING -> 18;
            case OPTION_REPLY, STRUCTURED_REPLY -> 20;
            case EXTENDED_REPLY -> 32;
            default -> 16;
        };
    }

    private boolean isError() {
        return switch (header.getInt(0)) {
            case GREETING, OPTION_REPLY -> false;
            case SIMPLE_REPLY -> header.getInt(4) != 0;
            // The highest bit of the type marks an error.
            case STRUCTURED_REPLY, EXTENDED_REPLY -> header.getShort(6) < 0;
            default -> true;
        };
    }

    private long declaredPayloadBytes() {
        return switch (header.getInt(0)) {
            case OPTION_REPLY, STRUCTURED_REPLY -> Integer.toUnsignedLong(header.getInt(16));
            case EXTENDED_REPLY -> header.getLong(24);
            default -> 0;
        };
    }
}
