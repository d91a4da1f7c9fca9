package dev.belay.qemu;

import dev.belay.os.Await;
import dev.belay.replica.DataChannel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Streams an image file to another server. The rate is limited to leave bandwidth for cluster
 * messages and disk replication, which use the same network.
 */
final class ThrottledImageChannel implements DataChannel {
    private static final int BLOCK_BYTES = 64 * 1024;
    private static final long BYTES_PER_SECOND = 32L << 20;
    private static final long NANOS_PER_BLOCK =
            TimeUnit.SECONDS.toNanos(1) * BLOCK_BYTES / BYTES_PER_SECOND;

    private final FileChannel file;
    private final Runnable onClose;
    private final AtomicBoolean isClosed = new AtomicBoolean();

    /** Accessed only by the reading thread. */
    private long nextBlockAtNanos = System.nanoTime();

    ThrottledImageChannel(Path image, Runnable onClose) throws IOException {
        this.file = FileChannel.open(image);
        this.onClose = onClose;
    }

    /**
     * Returns the next block once it is due. A reader that has fallen behind may catch up by at
     * most one second's worth of data.
     */
    @Override
    public byte[] read() throws IOException {
        long waitNanos = nextBlockAtNanos - System.nanoTime();
        if (waitNanos > TimeUnit.MILLISECONDS.toNanos(1)) {
            Await.sleepMillis(TimeUnit.NANOSECONDS.toMillis(waitNanos));
        }
        nextBlockAtNanos =
                Math.max(nextBlockAtNanos, System.nanoTime() - TimeUnit.SECONDS.toNanos(1))
                        + NANOS_PER_BLOCK;
        var block = ByteBuffer.allocate(BLOCK_BYTES);
        int length = Math.max(0, file.read(block));
        return Arrays.copyOf(block.array(), length);
    }

    @Override
    public void write(byte[] bytes) {
        throw new UnsupportedOperationException("An image stream is read-only.");
    }

    @Override
    public void close() {
        if (isClosed.compareAndSet(false, true)) {
            try (file) {
                onClose.run();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
