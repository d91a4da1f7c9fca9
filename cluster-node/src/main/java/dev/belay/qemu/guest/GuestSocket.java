package dev.belay.qemu.guest;

import dev.belay.replica.DataChannel;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * A channel to a guest's screen or console through one of QEMU's Unix sockets. A write first waits
 * briefly for a paused guest to resume.
 */
public record GuestSocket(SocketChannel channel, GuestPauseTracker pauseTracker)
        implements DataChannel {
    private static final int MAX_READ_BYTES = 32 * 1024;

    public static GuestSocket connect(Path socket, GuestPauseTracker pauseTracker)
            throws IOException {
        var channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            channel.connect(UnixDomainSocketAddress.of(socket));
            return new GuestSocket(channel, pauseTracker);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    @Override
    public byte[] read() throws IOException {
        var buffer = ByteBuffer.allocate(MAX_READ_BYTES);
        try {
            return channel.read(buffer) < 0
                    ? new byte[0]
                    : Arrays.copyOf(buffer.array(), buffer.position());
        } catch (AsynchronousCloseException e) {
            // Another thread closed the channel, which counts as the end of the stream.
            return new byte[0];
        }
    }

    @Override
    public void write(byte[] input) throws IOException {
        try {
            pauseTracker.awaitResume();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
        var buffer = ByteBuffer.wrap(input);
        while (buffer.hasRemaining()) {
            channel.write(buffer);
        }
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            throw new UncheckedIOException("Could not close a local socket", e);
        }
    }
}
