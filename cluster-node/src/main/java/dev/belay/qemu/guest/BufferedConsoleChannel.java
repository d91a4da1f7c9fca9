package dev.belay.qemu.guest;

import dev.belay.replica.DataChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;

/**
 * Continuously reads a guest's serial console into a buffer, so that the guest never blocks on
 * output. If the client reads too slowly, the oldest bytes are dropped.
 */
public final class BufferedConsoleChannel implements DataChannel {
    private static final int MAX_BUFFERED_BYTES = 256 * 1024;

    /** The result of a read must fit in one message to another node. */
    private static final int MAX_READ_BYTES = 32 * 1024;

    private final DataChannel delegate;
    private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();
    private boolean endOfStream;

    public BufferedConsoleChannel(DataChannel delegate) {
        this.delegate = delegate;
        Thread.ofVirtual().name("console").start(this::readLoop);
    }

    private void readLoop() {
        try {
            for (var bytes = delegate.read(); bytes.length > 0; bytes = delegate.read()) {
                append(bytes);
            }
        } catch (IOException e) {
            // The guest has exited. The client sees the end of the stream.
        } finally {
            markEndOfStream();
        }
    }

    private synchronized void append(byte[] bytes) {
        buffer.writeBytes(bytes);
        if (buffer.size() > MAX_BUFFERED_BYTES) {
            var contents = buffer.toByteArray();
            buffer.reset();
            buffer.writeBytes(
                    Arrays.copyOfRange(
                            contents, contents.length - MAX_BUFFERED_BYTES / 2, contents.length));
        }
        notifyAll();
    }

    private synchronized void markEndOfStream() {
        endOfStream = true;
        notifyAll();
    }

    @Override
    public synchronized byte[] read() throws IOException {
        try {
            while (buffer.size() == 0 && !endOfStream) {
                wait();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        }
        var contents = buffer.toByteArray();
        int length = Math.min(contents.length, MAX_READ_BYTES);
        buffer.reset();
        buffer.write(contents, length, contents.length - length);
        return Arrays.copyOf(contents, length);
    }

    @Override
    public void write(byte[] bytes) throws IOException {
        delegate.write(bytes);
    }

    @Override
    public void close() {
        delegate.close();
    }
}
