package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Failures;
import dev.belay.os.SparseFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * A hash of each chunk of a raw disk. Two servers that have the same one have the same bytes there,
 * and need not send them to know.
 */
public final class LegSums {
    public static final int LENGTH = 16;

    private static final long SMALLEST_CHUNK = 256 * 1024;
    private static final int MOST_CHUNKS = 1 << 18;

    private static final int BUFFER = 1024 * 1024;
    private static final int ALIGNMENT = 4096;

    /**
     * While one hashes, the others keep the disk busy. MD5 gets one, because it would occupy as
     * many CPUs.
     */
    private static final int READERS = 4;

    /** Shared, so that many resyncs at once do not overload the server. */
    private static final ExecutorService POOL =
            Executors.newFixedThreadPool(
                    READERS, Thread.ofPlatform().daemon().name("checksum-", 0).factory());

    /** Told often, and may fail to end it. */
    public interface Progress {
        /**
         * @param total bytes that have to be read, without holes
         */
        void at(long done, long total) throws IOException;
    }

    /** Bytes of a disk. */
    public record Range(long from, long length) {
        public long end() {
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
        return SparseFile.data(leg, Math.max(1, Files.size(leg))).isEmpty();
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
     * @param key the same for both disks, and for no others; see {@link ChunkHash}
     */
    public static LegSums of(Path leg, long key, Progress told) throws IOException {
        return of(leg, key, told, false);
    }

    /**
     * @param isReplaceable an unreadable chunk gets a hash that matches nothing, instead of failing
     */
    public static LegSums of(Path leg, long key, Progress told, boolean isReplaceable)
            throws IOException {
        long size = Files.size(leg);
        long chunk = chunk(size);
        var data = SparseFile.data(leg, chunk);
        var sums = ByteBuffer.allocate(length(size));
        var zeros = zeros(chunk, key);
        for (int k = data.nextClearBit(0); k * chunk < size; k = data.nextClearBit(k + 1)) {
            long rest = size - k * chunk;
            sums.put(k * LENGTH, rest < chunk ? zeros(rest, key) : zeros);
        }
        long total = data.cardinality() * chunk;
        long done = 0;
        try (var file = FileChannel.open(leg, options(leg))) {
            var ahead = new ArrayDeque<Future<byte[]>>();
            var unread = data.stream().iterator();
            for (int k = data.nextSetBit(0); k >= 0; k = data.nextSetBit(k + 1)) {
                while (unread.hasNext()
                        && ahead.size() < (ChunkHash.isFast(key) ? 4 * READERS : 1)) {
                    long from = unread.nextInt() * chunk;
                    ahead.add(
                            POOL.submit(() ->
                                    hash(
                                            file,
                                            new Range(from, Math.min(chunk, size - from)),
                                            key)));
                }
                try {
                    sums.put(k * LENGTH, ahead.remove().get());
                } catch (ExecutionException e) {
                    if (!isReplaceable) {
                        throw new IOException(
                                "cannot read %s: %s"
                                        .formatted(leg, Failures.unwrap(e).getMessage()),
                                e);
                    }
                }
                done += chunk;
                told.at(done, total);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
        return new LegSums(size, sums.array());
    }

    private static Set<OpenOption> options(Path leg) {
        return DiskFiles.bypassesCache(leg) && DiskFiles.takesBlocks(leg, ALIGNMENT)
                ? Set.of(StandardOpenOption.READ, ExtendedOpenOption.DIRECT)
                : Set.of(StandardOpenOption.READ);
    }

    private static byte[] hash(FileChannel file, Range range, long key) throws IOException {
        // Outside the JVM's limit for direct buffers, which many resyncs at once could exhaust.
        try (var arena = Arena.ofConfined()) {
            long bytes = Math.min(BUFFER, Math.ceilDiv(range.length(), ALIGNMENT) * ALIGNMENT);
            return hash(
                    file,
                    range,
                    arena.allocate(bytes, ALIGNMENT).asByteBuffer(),
                    ChunkHash.begin(key));
        }
    }

    private static byte[] hash(FileChannel file, Range range, ByteBuffer buffer, ChunkHash hash)
            throws IOException {
        for (long at = range.from(); at < range.end(); ) {
            buffer.clear();
            if (file.read(buffer, at) <= 0) {
                throw new IOException("the disk shrank while it was being read");
            }
            buffer.flip();
            buffer.limit((int) Math.min(buffer.limit(), range.end() - at));
            at += buffer.limit();
            hash.update(buffer);
        }
        return hash.result();
    }

    private static byte[] zeros(long length, long key) {
        var hash = ChunkHash.begin(key);
        var some = new byte[(int) Math.min(length, BUFFER)];
        for (long left = length; left > 0; left -= BUFFER) {
            hash.update(ByteBuffer.wrap(some, 0, (int) Math.min(left, BUFFER)));
        }
        return hash.result();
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
        return atMost(most, found);
    }

    /** Merges sorted ranges, the closest first, until so many are left. */
    public static List<Range> atMost(int most, List<Range> sorted) {
        var ranges = joined(sorted, 0);
        for (long gap = SMALLEST_CHUNK; ranges.size() > most; gap *= 2) {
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
