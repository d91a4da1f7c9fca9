package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Failures;
import dev.belay.os.SparseFile;
import dev.belay.os.Waiting;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * A hash of each chunk of a raw disk. Two servers that have the same one have the same bytes there,
 * and need not send them to know. The hashes take up to 4 MiB, so they are kept outside the heap.
 */
public final class LegSums implements AutoCloseable {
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

    /** A chunk of a large disk may take long, especially behind those of other disks. */
    private static final AtomicLong ACTIVITY = new AtomicLong();

    private static final long REPORT_MILLIS = 100;
    private static final int COMPARED_AT_ONCE = 16 * 1024;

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

    /** Reads part of another server's hashes. */
    public interface Source {
        byte[] read(int offset, int length) throws IOException;
    }

    private final long size;
    private final Arena arena = Arena.ofConfined();
    private final ByteBuffer sums;

    private LegSums(long size) {
        this.size = size;
        this.sums = arena.allocate(length(size)).asByteBuffer();
    }

    /** Returns a number that grows while this server hashes any disk. */
    public static long activity() {
        return ACTIVITY.get();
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
        var sums = new LegSums(Files.size(leg));
        try {
            sums.fill(leg, key, told, isReplaceable);
            return sums;
        } catch (IOException | RuntimeException e) {
            sums.close();
            throw e;
        }
    }

    private void fill(Path leg, long key, Progress told, boolean isReplaceable) throws IOException {
        long chunk = chunk(size);
        var search = POOL.submit(() -> SparseFile.data(leg, chunk, ACTIVITY::incrementAndGet));
        var data = await(search, () -> told.at(0, 0));
        var zeros = zeros(chunk, key);
        for (int k = data.nextClearBit(0); k * chunk < size; k = data.nextClearBit(k + 1)) {
            long rest = size - k * chunk;
            sums.put(k * LENGTH, rest < chunk ? zeros(rest, key) : zeros);
        }
        long total = data.cardinality() * chunk;
        long hashed = 0;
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
                long done = hashed;
                var next = ahead.remove();
                try {
                    sums.put(k * LENGTH, await(next, () -> told.at(done, total)));
                } catch (IOException e) {
                    if (!isReplaceable || next.state() != Future.State.FAILED) {
                        throw new IOException(
                                "cannot read %s: %s".formatted(leg, e.getMessage()), e);
                    }
                }
                hashed += chunk;
                told.at(hashed, total);
            }
        }
    }

    /** Keeps reporting, so that the caller can cancel the work or notice that it has stalled. */
    private static <T> T await(Future<T> result, Waiting.Step report) throws IOException {
        while (true) {
            try {
                return result.get(REPORT_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException _) {
                report.take();
            } catch (ExecutionException e) {
                throw new IOException(Failures.unwrap(e).getMessage(), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        }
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
            ACTIVITY.incrementAndGet();
            hash.update(buffer);
        }
        return hash.result();
    }

    private static byte[] zeros(long length, long key) {
        var hash = ChunkHash.begin(key);
        try (var arena = Arena.ofConfined()) {
            var some = arena.allocate(Math.min(length, BUFFER)).asByteBuffer();
            for (long left = length; left > 0; left -= BUFFER) {
                hash.update(some.slice(0, (int) Math.min(left, BUFFER)));
            }
        }
        return hash.result();
    }

    /** One after the other. */
    public ByteBuffer bytes() {
        return sums.asReadOnlyBuffer();
    }

    public long size() {
        return size;
    }

    /** Returns where another copy of the same size may differ; nowhere else does it. */
    public ChunkSet differing(Source other) throws IOException {
        var found = new BitSet();
        for (int offset = 0; offset < sums.capacity(); offset += COMPARED_AT_ONCE) {
            var own = new byte[Math.min(COMPARED_AT_ONCE, sums.capacity() - offset)];
            sums.get(offset, own);
            var theirs = other.read(offset, own.length);
            for (int at = 0; at < own.length; at += LENGTH) {
                if (!Arrays.equals(own, at, at + LENGTH, theirs, at, at + LENGTH)) {
                    found.set((offset + at) / LENGTH);
                }
            }
        }
        return new ChunkSet(size, found);
    }

    @Override
    public void close() {
        arena.close();
    }
}
