package dev.belay.qemu.relay;

import java.nio.ByteBuffer;
import java.util.function.Consumer;

/**
 * Splits the stream of a QEMU {@code filter-redirector} into messages. A message has a prefix with
 * the lengths of its body and of its virtio header. The body is that header and an Ethernet frame.
 */
final class FrameReader {
    /** QEMU stops reading a socket for good after a longer body. */
    static final int MAX_BODY_BYTES = 68 * 1024;

    private static final int PREFIX_BYTES = 2 * Integer.BYTES;
    private static final int MIN_VIRTIO_HEADER_BYTES = 10;
    private static final int MAX_VIRTIO_HEADER_BYTES = 64;
    private static final int ANNOUNCEMENT_BYTES = 60;
    private static final short RARP = (short) 0x8035;

    private final Consumer<ByteBuffer> listener;
    private final ByteBuffer prefix = ByteBuffer.allocate(PREFIX_BYTES);

    /** The buffer that is being filled: the prefix, or the whole message once its size is known. */
    private ByteBuffer target = prefix;

    private long bytesToSkip;

    FrameReader(Consumer<ByteBuffer> listener) {
        this.listener = listener;
    }

    /** Consumes the data, and skips messages that QEMU would not accept back. */
    void onData(ByteBuffer data) {
        while (data.hasRemaining()) {
            int count =
                    (int)
                            Math.min(
                                    data.remaining(),
                                    bytesToSkip > 0 ? bytesToSkip : target.remaining());
            if (bytesToSkip > 0) {
                bytesToSkip -= count;
            } else {
                target.put(data.slice(data.position(), count));
            }
            data.position(data.position() + count);
            if (!prefix.hasRemaining()) {
                beginMessage();
            } else if (!target.hasRemaining()) {
                var message = target.flip();
                target = prefix;
                listener.accept(withVirtioHeader(message));
            }
        }
    }

    private void beginMessage() {
        long bodyBytes = Integer.toUnsignedLong(prefix.getInt(0));
        long headerBytes = Integer.toUnsignedLong(virtioHeaderBytes(prefix));
        if (bodyBytes > MAX_BODY_BYTES
                || headerBytes > MAX_VIRTIO_HEADER_BYTES
                || bodyBytes <= headerBytes) {
            bytesToSkip = bodyBytes;
        } else {
            target = ByteBuffer.allocate(PREFIX_BYTES + (int) bodyBytes).put(prefix.flip());
        }
        prefix.clear();
    }

    /** QEMU's own announcement of the guest's MAC address lacks the header that it declares. */
    private static ByteBuffer withVirtioHeader(ByteBuffer message) {
        boolean isAnnouncement =
                message.limit() == PREFIX_BYTES + ANNOUNCEMENT_BYTES
                        && message.getInt(PREFIX_BYTES) == -1
                        && message.getShort(PREFIX_BYTES + 12) == RARP;
        return isAnnouncement
                ? message(
                        virtioHeaderBytes(message), message.slice(PREFIX_BYTES, ANNOUNCEMENT_BYTES))
                : message;
    }

    /** Creates a message whose virtio header is all zeros. */
    static ByteBuffer message(int virtioHeaderBytes, ByteBuffer ethernetFrame) {
        int bodyBytes = virtioHeaderBytes + ethernetFrame.remaining();
        return ByteBuffer.allocate(PREFIX_BYTES + bodyBytes)
                .putInt(bodyBytes)
                .putInt(virtioHeaderBytes)
                .position(PREFIX_BYTES + virtioHeaderBytes)
                .put(ethernetFrame.duplicate())
                .flip();
    }

    static ByteBuffer body(ByteBuffer message) {
        return message.slice(PREFIX_BYTES, message.limit() - PREFIX_BYTES);
    }

    static ByteBuffer ethernetFrame(ByteBuffer message) {
        int start = PREFIX_BYTES + virtioHeaderBytes(message);
        return message.slice(start, message.limit() - start);
    }

    /** Returns the payload size into which the host splits this frame, or 0 if it does not. */
    static int offloadSegmentSize(ByteBuffer message) {
        boolean isOffloaded =
                virtioHeaderBytes(message) >= MIN_VIRTIO_HEADER_BYTES
                        && message.get(PREFIX_BYTES + 1) != 0;
        return isOffloaded ? Character.reverseBytes(message.getChar(PREFIX_BYTES + 4)) : 0;
    }

    private static int virtioHeaderBytes(ByteBuffer message) {
        return message.getInt(Integer.BYTES);
    }
}
