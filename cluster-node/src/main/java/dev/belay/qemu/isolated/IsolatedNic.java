package dev.belay.qemu.isolated;

import java.io.Closeable;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The other end of an isolated guest's network cable. No method blocks. */
final class IsolatedNic implements Closeable {
    /** More than QEMU's largest frame. */
    private static final int BUFFER_BYTES = 128 * 1024;

    private final SocketChannel channel;
    private final ByteBuffer received = ByteBuffer.allocate(BUFFER_BYTES);
    private ByteBuffer unsent = ByteBuffer.allocate(0);

    IsolatedNic(Path socket) throws IOException {
        channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
        channel.configureBlocking(false);
    }

    /** Drops the frame while the guest takes none. */
    void send(byte[] frame) throws IOException {
        channel.write(unsent);
        if (!unsent.hasRemaining()) {
            unsent =
                    ByteBuffer.allocate(Integer.BYTES + frame.length)
                            .putInt(frame.length)
                            .put(frame)
                            .flip();
            channel.write(unsent);
        }
    }

    List<ByteBuffer> receive() throws IOException {
        channel.read(received);
        received.flip();
        var frames = new ArrayList<ByteBuffer>();
        while (received.remaining() >= Integer.BYTES) {
            int length = received.getInt(received.position());
            if (length < 0 || length > BUFFER_BYTES - Integer.BYTES) {
                throw new IOException("QEMU sent an invalid network frame");
            }
            if (received.remaining() < Integer.BYTES + length) {
                break;
            }
            var frame = new byte[received.getInt()];
            received.get(frame);
            frames.add(ByteBuffer.wrap(frame));
        }
        received.compact();
        return frames;
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
