package dev.belay.foreign.disk;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Arrays;

/** Writes a sparse raw disk. */
final class RawFile implements AutoCloseable {
    static final int CHUNK = 1 << 20;

    /** Flushing gigabytes at once would stall the disk long enough to look like a failure. */
    private static final long FLUSH_EVERY = 32L << 20;

    private static final int HOLE = 64 * 1024;
    private static final byte[] ZEROS = new byte[HOLE];

    private final RandomAccessFile file;
    private final Monitor monitor;
    private final byte[] old = new byte[HOLE];
    private final long initialLength;
    private long unflushed;

    RawFile(Path path, Monitor monitor) throws IOException {
        this.file = new RandomAccessFile(path.toFile(), "rw");
        this.monitor = monitor;
        this.initialLength = file.length();
    }

    void setLength(long length) throws IOException {
        file.setLength(length);
    }

    /** Skips zeros where the file has zeros. No range may be written twice. */
    void write(long offset, byte[] data, int length) throws IOException {
        monitor.check();
        for (int at = 0; at < length; at += HOLE) {
            int size = Math.min(HOLE, length - at);
            if (!isZero(data, at, size) || hasData(offset + at, size)) {
                file.seek(offset + at);
                file.write(data, at, size);
                unflushed += size;
            }
        }
        if (unflushed >= FLUSH_EVERY) {
            unflushed = 0;
            monitor.requireSpace(0);
            file.getChannel().force(false);
        }
    }

    private boolean hasData(long offset, int length) throws IOException {
        if (offset >= initialLength) {
            return false;
        }
        file.seek(offset);
        file.readFully(old, 0, length);
        return !isZero(old, 0, length);
    }

    private static boolean isZero(byte[] data, int at, int length) {
        return Arrays.equals(data, at, at + length, ZEROS, 0, length);
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
