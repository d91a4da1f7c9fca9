package dev.belay.importer.disk;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Arrays;

/** Writes a sparse raw disk. */
final class RawDiskWriter implements AutoCloseable {
    static final int CHUNK_BYTES = 1 << 20;

    /**
     * Flushing gigabytes at once would stall the server's storage for so long that it would appear
     * to have failed.
     */
    private static final long FLUSH_INTERVAL_BYTES = 32L << 20;

    private static final int BLOCK_BYTES = 64 * 1024;
    private static final byte[] ZEROS = new byte[BLOCK_BYTES];

    private final RandomAccessFile file;
    private final ImportMonitor monitor;
    private final byte[] readBuffer = new byte[BLOCK_BYTES];
    private final long initialLength;
    private long unflushedBytes;

    RawDiskWriter(Path path, ImportMonitor monitor) throws IOException {
        this.file = new RandomAccessFile(path.toFile(), "rw");
        this.monitor = monitor;
        this.initialLength = file.length();
    }

    void setLength(long length) throws IOException {
        file.setLength(length);
    }

    /**
     * Writes the data, and periodically checks the free space. A block of zeros is skipped unless
     * it replaces existing data. The caller must not write the same range twice.
     */
    void write(long offset, byte[] data, int length) throws IOException {
        monitor.checkNotAborted();
        for (int position = 0; position < length; position += BLOCK_BYTES) {
            int size = Math.min(BLOCK_BYTES, length - position);
            if (!isZero(data, position, size) || hasExistingData(offset + position, size)) {
                file.seek(offset + position);
                file.write(data, position, size);
                unflushedBytes += size;
            }
        }
        if (unflushedBytes >= FLUSH_INTERVAL_BYTES) {
            unflushedBytes = 0;
            monitor.abortUnlessSpaceFor(0);
            file.getChannel().force(false);
        }
    }

    private boolean hasExistingData(long offset, int length) throws IOException {
        if (offset >= initialLength) {
            return false;
        }
        file.seek(offset);
        file.readFully(readBuffer, 0, length);
        return !isZero(readBuffer, 0, length);
    }

    private static boolean isZero(byte[] data, int position, int length) {
        return Arrays.equals(data, position, position + length, ZEROS, 0, length);
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
