package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.SparseFile;
import dev.belay.os.Waiting;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * A hash of each chunk of a raw disk. Two servers that have the same one have the same bytes there,
 * and need not send them to know.
 *
 * <p>It is MD5 with a key: no compiled code of a node makes a hash that is faster, and slower ones
 * take as long as copying. That MD5's collisions can be made does no harm: who makes one has to
 * know the key, and it is drawn after all was written.
 */
public final class LegSums {
    public static final int LENGTH = 16;

    private static final long SMALLEST_CHUNK = 256 * 1024;
    private static final int MOST_CHUNKS = 1 << 18;

    private static final int BUFFER = 256 * 1024;
    private static final int ALIGNMENT = 4096;

    /** Guests use the same disk and processors: after so much work it rests for a quarter of it. */
    private static final long WORK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** Told often, and may fail to end it. */
    public interface Progress {
        /**
         * @param total bytes that have to be read, without holes
         */
        void at(long done, long total) throws IOException;
    }

    /** Bytes of a disk. */
    public record Range(long from, long length) {
        long end() {
            return from + length;
        }
    }

    private final long size;
    private final byte[] sums;

    /**
     * @param size of the disk in bytes
     * @param sums as of {@link #bytes}
     */
    public LegSums(long size, byte[] sums) {
        if (sums.length != length(size)) {
            throw new IllegalArgumentException(
                    "Expected %d bytes of hashes for a disk of %d bytes, but got %d"
                            .formatted(length(size), size, sums.length));
        }
        this.size = size;
        this.sums = sums.clone();
    }

    /** Whether there is anything to be compared. */
    public static boolean isEmpty(Path leg) throws IOException {
        return SparseFile.data(leg, chunk(Files.size(leg))).isEmpty();
    }

    /** So large that a large disk's hashes are still few. */
    public static long chunk(long size) {
        long chunk = SMALLEST_CHUNK;
        while (chunks(size, chunk) > MOST_CHUNKS) {
            chunk *= 2;
        }
        return chunk;
    }

    private static long chunks(long size, long chunk) {
        return (size + chunk - 1) / chunk;
    }

    /** Of all hashes of such a disk. */
    public static int length(long size) {
        return (int) chunks(size, chunk(size)) * LENGTH;
    }

    /**
     * Reads the file as its storage daemon does, which may write to it meanwhile. What is read of a
     * chunk that changes is worth nothing.
     *
     * @param key the same for both disks, and for no others
     */
    public static LegSums of(Path leg, long key, Progress told) throws IOException {
        long size = Files.size(leg);
        long chunk = chunk(size);
        var data = SparseFile.data(leg, chunk);
        long total = data.cardinality() * chunk;
        long done = 0;
        var sums = ByteBuffer.allocate(length(size));
        var hash = new Hash(key);
        var zeros = zeros(chunk, hash);
        var buffer = ByteBuffer.allocateDirect(BUFFER + ALIGNMENT).alignedSlice(ALIGNMENT);
        buffer.limit(BUFFER);
        long begun = System.nanoTime();
        try (var file = FileChannel.open(leg, options(leg))) {
            for (long from = 0; from < size; from += chunk) {
                long length = Math.min(chunk, size - from);
                if (!data.get((int) (from / chunk))) {
                    sums.put(length == chunk ? zeros : zeros(length, hash));
                    continue;
                }
                sums.put(hash(file, new Range(from, length), buffer.slice(0, BUFFER), hash));
                done += chunk;
                told.at(done, total);
                begun = rest(begun);
            }
        }
        return new LegSums(size, sums.array());
    }

    private static Set<OpenOption> options(Path leg) {
        return DiskFiles.bypassesCache(leg) && DiskFiles.takesBlocks(leg, ALIGNMENT)
                ? Set.of(StandardOpenOption.READ, ExtendedOpenOption.DIRECT)
                : Set.of(StandardOpenOption.READ);
    }

    private static byte[] hash(FileChannel file, Range range, ByteBuffer buffer, Hash hash)
            throws IOException {
        hash.begin();
        for (long at = range.from(); at < range.end(); ) {
            buffer.clear();
            if (file.read(buffer, at) <= 0) {
                throw new IOException("the disk shrank while it was being read");
            }
            buffer.flip();
            buffer.limit((int) Math.min(buffer.limit(), range.end() - at));
            at += buffer.limit();
            hash.digest.update(buffer);
        }
        return hash.digest.digest();
    }

    /** Returns when the work that follows has begun. */
    private static long rest(long begun) throws IOException {
        long worked = System.nanoTime() - begun;
        if (worked < WORK_NANOS) {
            return begun;
        }
        if (!Waiting.millis(TimeUnit.NANOSECONDS.toMillis(worked / 4))) {
            throw new IOException("interrupted");
        }
        return System.nanoTime();
    }

    private static byte[] zeros(long length, Hash hash) {
        hash.begin();
        var some = new byte[BUFFER];
        for (long left = length; left > 0; left -= BUFFER) {
            hash.digest.update(some, 0, (int) Math.min(left, BUFFER));
        }
        return hash.digest.digest();
    }

    private static final class Hash {
        private final MessageDigest digest;
        private final byte[] key;

        Hash(long key) {
            this.key = ByteBuffer.allocate(Long.BYTES).putLong(key).array();
            try {
                digest = MessageDigest.getInstance("MD5");
            } catch (NoSuchAlgorithmException e) {
                throw new AssertionError("MD5 is unavailable", e);
            }
        }

        /** Of the next chunk. */
        void begin() {
            digest.update(key);
        }
    }

    /** One after the other. */
    public byte[] bytes() {
        return sums.clone();
    }

    public long size() {
        return size;
    }

    /**
     * Where two copies of a disk may differ; nowhere else do they.
     *
     * @param most ranges; beyond that, some of what is the same between them is in them, too
     */
    public List<Range> differing(LegSums other, int most) {
        if (other.size != size) {
            throw new IllegalArgumentException(
                    "Disk sizes differ: %d and %d bytes".formatted(size, other.size));
        }
        var found = new ArrayList<Range>();
        long chunk = chunk(size);
        for (int at = 0; at < sums.length; at += LENGTH) {
            if (!Arrays.equals(sums, at, at + LENGTH, other.sums, at, at + LENGTH)) {
                long from = at / LENGTH * chunk;
                found.add(new Range(from, Math.min(chunk, size - from)));
            }
        }
        var ranges = joined(found, 0);
        for (long gap = chunk; ranges.size() > most; gap *= 2) {
            ranges = joined(ranges, gap);
        }
        return ranges;
    }

    /** Those that are no farther from each other are one. */
    private static List<Range> joined(List<Range> ranges, long gap) {
        var joined = new ArrayList<Range>();
        for (var range : ranges) {
            if (!joined.isEmpty() && range.from() - joined.getLast().end() <= gap) {
                long from = joined.removeLast().from();
                joined.add(new Range(from, range.end() - from));
            } else {
                joined.add(range);
            }
        }
        return joined;
    }
}
