package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Failures;
import dev.belay.os.SparseFile;
import dev.belay.os.Await;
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
public final class DiskChecksums implements AutoCloseable {
    public static final int HASH_BYTES = 16;

    private static final long MIN_CHUNK_BYTES = 256 * 1024;
    private static final int MAX_CHUNKS = 1 << 18;

    private static final int BUFFER_BYTES = 1024 * 1024;
    private static final int ALIGNMENT = 4096;

    /**
     * While one hashes, the others keep the disk busy. MD5 gets one, because it would occupy as
     * many CPUs.
     */
    private static final int READER_THREADS = 4;

    /** Shared, so that many resyncs at once do not overload the server. */
    private static final ExecutorService POOL =
            Executors.newFixedThreadPool(
                    READER_THREADS, Thread.ofPlatform().daemon().name("checksum-", 0).factory());

    /** A chunk of a large disk may take long, especially behind those of other disks. */
    private static final AtomicLong ACTIVITY_COUNT = new AtomicLong();

    private static final long REPORT_INTERVAL_MILLIS = 100;
    private static final int COMPARE_BATCH_BYTES = 16 * 1024;

    /** Told often, and may fail to end it. */
    public interface ProgressListener {
        /**
         * @param total bytes that have to be read, without holes
         */
        void onProgress(long done, long total) throws IOException;
    }

    /** Bytes of a disk. */
    public record Range(long from, long length) {
        public long end() {
            return from + length;
        }
    }

    /** Reads part of another server's hashes. */
    public interface PeerHashReader {
        byte[] read(int offset, int length) throws IOException;
    }

    private final long diskSize;
    private final Arena arena = Arena.ofConfined();
    private final ByteBuffer hashes;

    private DiskChecksums(long diskSize) {
        this.diskSize = diskSize;
        this.hashes = arena.allocate(totalHashBytes(diskSize)).asByteBuffer();
    }

    /** Returns a number that grows while this server hashes any disk. */
    public static long activityCount() {
        return ACTIVITY_COUNT.get();
    }

    /** Whether there is anything to be compared. */
    public static boolean isEmpty(Path path) throws IOException {
        return SparseFile.dataChunks(path, Math.max(1, Files.size(path))).isEmpty();
    }

    /** So large that a large disk's hashes are still few. */
    public static long chunkSize(long diskSize) {
        long chunkSize = MIN_CHUNK_BYTES;
        while (chunkCount(diskSize, chunkSize) > MAX_CHUNKS) {
            chunkSize *= 2;
        }
        return chunkSize;
    }

    private static long chunkCount(long diskSize, long chunkSize) {
        return (diskSize + chunkSize - 1) / chunkSize;
    }

    /** Of all hashes of such a disk. */
    public static int totalHashBytes(long diskSize) {
        return (int) chunkCount(diskSize, chunkSize(diskSize)) * HASH_BYTES;
    }

    /**
     * Reads the file as its storage daemon does, which may write to it meanwhile. What is read of a
     * chunk that changes is worth nothing.
     *
     * @param key the same for both disks, and for no others; see {@link ChunkHash}
     */
    public static DiskChecksums of(Path path, long key, ProgressListener listener) throws IOException {
        return of(path, key, listener, false);
    }

    /**
     * @param tolerateReadErrors an unreadable chunk gets a hash that matches nothing, instead of failing
     */
    public static DiskChecksums of(Path path, long key, ProgressListener listener, boolean tolerateReadErrors)
            throws IOException {
        var checksums = new DiskChecksums(Files.size(path));
        try {
            checksums.compute(path, key, listener, tolerateReadErrors);
            return checksums;
        } catch (IOException | RuntimeException e) {
            checksums.close();
            throw e;
        }
    }

    private void compute(Path path, long key, ProgressListener listener, boolean tolerateReadErrors) throws IOException {
        long chunkSize = chunkSize(diskSize);
        var dataChunkScan = POOL.submit(() -> SparseFile.dataChunks(path, chunkSize, ACTIVITY_COUNT::incrementAndGet));
        var dataChunks = await(dataChunkScan, () -> listener.onProgress(0, 0));
        var zeroChunkHash = hashOfZeros(chunkSize, key);
        for (int index = dataChunks.nextClearBit(0); index * chunkSize < diskSize; index = dataChunks.nextClearBit(index + 1)) {
            long remaining = diskSize - index * chunkSize;
            hashes.put(index * HASH_BYTES, remaining < chunkSize ? hashOfZeros(remaining, key) : zeroChunkHash);
        }
        long total = dataChunks.cardinality() * chunkSize;
        long hashedBytes = 0;
        try (var file = FileChannel.open(path, openOptions(path))) {
            var inFlight = new ArrayDeque<Future<byte[]>>();
            var unsubmittedChunks = dataChunks.stream().iterator();
            for (int index = dataChunks.nextSetBit(0); index >= 0; index = dataChunks.nextSetBit(index + 1)) {
                while (unsubmittedChunks.hasNext()
                        && inFlight.size() < (ChunkHash.selectsXxh64(key) ? 4 * READER_THREADS : 1)) {
                    long from = unsubmittedChunks.nextInt() * chunkSize;
                    inFlight.add(
                            POOL.submit(() ->
                                    hash(
                                            file,
                                            new Range(from, Math.min(chunkSize, diskSize - from)),
                                            key)));
                }
                long done = hashedBytes;
                var nextHash = inFlight.remove();
                try {
                    hashes.put(index * HASH_BYTES, await(nextHash, () -> listener.onProgress(done, total)));
                } catch (IOException e) {
                    if (!tolerateReadErrors || nextHash.state() != Future.State.FAILED) {
                        throw new IOException(
                                "cannot read %s: %s".formatted(path, e.getMessage()), e);
                    }
                }
                hashedBytes += chunkSize;
                listener.onProgress(hashedBytes, total);
            }
        }
    }

    /** Keeps reporting, so that the caller can cancel the work or notice that it has stalled. */
    private static <T> T await(Future<T> result, Await.Step reportProgress) throws IOException {
        while (true) {
            try {
                return result.get(REPORT_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException _) {
                reportProgress.run();
            } catch (ExecutionException e) {
                throw new IOException(Failures.unwrap(e).getMessage(), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        }
    }

    private static Set<OpenOption> openOptions(Path path) {
        return DiskFiles.supportsDirectIo(path) && DiskFiles.supportsDirectIoBlockSize(path, ALIGNMENT)
                ? Set.of(StandardOpenOption.READ, ExtendedOpenOption.DIRECT)
                : Set.of(StandardOpenOption.READ);
    }

    private static byte[] hash(FileChannel file, Range range, long key) throws IOException {
        // Outside the JVM's limit for direct buffers, which many resyncs at once could exhaust.
        try (var arena = Arena.ofConfined()) {
            long bytes = Math.min(BUFFER_BYTES, Math.ceilDiv(range.length(), ALIGNMENT) * ALIGNMENT);
            return hash(
                    file,
                    range,
                    arena.allocate(bytes, ALIGNMENT).asByteBuffer(),
                    ChunkHash.create(key));
        }
    }

    private static byte[] hash(FileChannel file, Range range, ByteBuffer buffer, ChunkHash hash)
            throws IOException {
        for (long position = range.from(); position < range.end(); ) {
            buffer.clear();
            if (file.read(buffer, position) <= 0) {
                throw new IOException("the disk shrank while it was being read");
            }
            buffer.flip();
            buffer.limit((int) Math.min(buffer.limit(), range.end() - position));
            position += buffer.limit();
            ACTIVITY_COUNT.incrementAndGet();
            hash.update(buffer);
        }
        return hash.result();
    }

    private static byte[] hashOfZeros(long length, long key) {
        var hash = ChunkHash.create(key);
        try (var arena = Arena.ofConfined()) {
            var zeros = arena.allocate(Math.min(length, BUFFER_BYTES)).asByteBuffer();
            for (long remaining = length; remaining > 0; remaining -= BUFFER_BYTES) {
                hash.update(zeros.slice(0, (int) Math.min(remaining, BUFFER_BYTES)));
            }
        }
        return hash.result();
    }

    /** One after the other. */
    public ByteBuffer bytes() {
        return hashes.asReadOnlyBuffer();
    }

    public long diskSize() {
        return diskSize;
    }

    /** Returns where another copy of the same size may differ; nowhere else does it. */
    public ChunkSet differingChunks(PeerHashReader peer) throws IOException {
        var differing = new BitSet();
        for (int offset = 0; offset < hashes.capacity(); offset += COMPARE_BATCH_BYTES) {
            var localHashes = new byte[Math.min(COMPARE_BATCH_BYTES, hashes.capacity() - offset)];
            hashes.get(offset, localHashes);
            var peerHashes = peer.read(offset, localHashes.length);
            for (int position = 0; position < localHashes.length; position += HASH_BYTES) {
                if (!Arrays.equals(localHashes, position, position + HASH_BYTES, peerHashes, position, position + HASH_BYTES)) {
                    differing.set((offset + position) / HASH_BYTES);
                }
            }
        }
        return new ChunkSet(diskSize, differing);
    }

    @Override
    public void close() {
        arena.close();
    }
}
