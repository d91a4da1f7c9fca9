package dev.belay.qemu;

import dev.belay.os.Waiting;
import dev.belay.replica.GuestLine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * An image on its way to another server. It has time: what the nodes say to each other, and the
 * copies of disks, go over the same network.
 */
final class ImageSending implements GuestLine {
    private static final int BLOCK = 64 * 1024;
    private static final long BYTES_IN_A_SECOND = 32L << 20;
    private static final long NANOS_FOR_A_BLOCK =
            TimeUnit.SECONDS.toNanos(1) * BLOCK / BYTES_IN_A_SECOND;

    private final FileChannel file;
    private final Runnable whenClosed;
    private final AtomicBoolean isClosed = new AtomicBoolean();

    /** When the next block may leave; of the reader only. */
    private long next = System.nanoTime();

    ImageSending(Path image, Runnable whenClosed) throws IOException {
        this.file = FileChannel.open(image);
        this.whenClosed = whenClosed;
    }

    @Override
    public byte[] read() throws IOException {
        long early = next - System.nanoTime();
        if (early > TimeUnit.MILLISECONDS.toNanos(1)) {
            Waiting.millis(TimeUnit.NANOSECONDS.toMillis(early));
        }
        next = Math.max(next, System.nanoTime() - TimeUnit.SECONDS.toNanos(1)) + NANOS_FOR_A_BLOCK;
        var block = ByteBuffer.allocate(BLOCK);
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
                whenClosed.run();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
