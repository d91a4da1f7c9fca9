package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Await;
import dev.belay.os.FutureFailures;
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
 * The hashes of all chunks of a raw disk. By exchanging only these hashes, two servers can find out
 * which chunks of their copies differ. Together, the hashes take up to 4 MiB, so they are kept off
 * the heap.
 */
public final class DiskChecksums implements AutoCloseable {
    public static final int HASH_BYTES = 16;

    private static final long MIN_CHUNK_BYTES = 256 * 1024;
    private static final int MAX_CHUNKS = 1 << 18;

    private static final int BUFFER_BYTES = 1024 * 1024;
    private static final int ALIGNMENT = 4096;

    /** Several threads keep the disk busy, because some read while others hash. */
    private static final int READER_THREADS = 4;

    /** All disks share this pool, so that many concurrent resyncs do not overload the server. */
    private static final ExecutorService POOL =
            Executors.newFixedThreadPool(
                    READER_THREADS, Thread.ofPlatform().daemon().name("checksum-", 0).factory());

    /**
     * Incremented on every read, to show that hashing has not stalled. A count of completed chunks
     * could stay unchanged for a long time, because a chunk may be large or queued behind other
     * disks' chunks.
     */
    private static final AtomicLong ACTIVITY_COUNT = new AtomicLong();

    private static final long REPORT_INTERVAL_MILLIS = 100;
    private static final int COMPARE_BATCH_BYTES = 16 * 1024;

    /** Receives frequent progress updates, and may throw to cancel the work. */
    public interface ProgressListener {
        /**
         * Reports the bytes hashed so far.
         *
         * @param totalBytes the bytes that have to be read, excluding holes
         */
        void onProgress(long doneBytes, long totalBytes) throws IOException;
    }

    public record Range(long from, long length) {
        public long end() {
            return from + length;
        }
    }

    public interface PeerHashReader {
        byte[] read(int offset, int length) throws IOException;
    }

    private final long diskSize;
    private final BitSet selectedChunks;
    private final BitSet unreadableChunks = new BitSet();
    private final Arena arena = Arena.ofConfined();
    private final ByteBuffer hashes;

    private DiskChecksums(ChunkSet selection) {
        this.diskSize = selection.diskSize();
        this.selectedChunks = selection.toBitSet();
        this.hashes = arena.allocate(totalHashBytes(diskSize)).asByteBuffer();
    }

    /** Returns a number that grows while this server hashes any disk. */
    public static long activityCount() {
        return ACTIVITY_COUNT.get();
    }

    public static boolean hasOnlyHoles(Path path) throws IOException {
        return SparseFile.dataChunks(path, Math.max(1, Files.size(path))).isEmpty();
    }

    /** Larger disks get larger chunks, which limits the number of hashes. */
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

    public static int totalHashBytes(long diskSize) {
        return (int) chunkCount(diskSize, chunkSize(diskSize)) * HASH_BYTES;
    }

    /**
     * Hashes the file, using the same cache mode as the QEMU storage daemon. If the daemon writes
     * to a chunk meanwhile, that chunk's hash is meaningless.
     *
     * @param key the hash key. Both servers must use the same key, and must not reuse it for other
     *     copies. See {@link ChunkHash}.
     */
    public static DiskChecksums of(Path path, long key, ProgressListener listener)
            throws IOException {
        return of(path, ChunkSet.all(Files.size(path)), key, listener, false);
    }

    /**
     * Hashes the selected chunks. The others count as identical.
     *
     * @param tolerateReadErrors if true, an unreadable chunk causes no exception and later counts
     *     as differing
     */
    public static DiskChecksums of(
            Path path,
            ChunkSet selection,
            long key,
            ProgressListener listener,
            boolean tolerateReadErrors)
            throws IOException {
        var checksums = new DiskChecksums(selection);
        try {
            checksums.compute(path, key, listener, tolerateReadErrors);
            return checksums;
        } catch (IOException | RuntimeException e) {
            checksums.close();
            throw e;
        }
    }

    private void compute(Path path, long key, ProgressListener listener, boolean tolerateReadErrors)
            throws IOException {
        long chunkSize = chunkSize(diskSize);
        var dataChunkScan =
                POOL.submit(() -> SparseFile.dataChunks(path, chunkSize, this::nextSelectedChunk));
        var dataChunks = awaitWithProgress(dataChunkScan, () -> listener.onProgress(0, 0));
        dataChunks.and(selectedChunks);
        var holes = (BitSet) selectedChunks.clone();
        holes.andNot(dataChunks);
        var zeroChunkHash = hashOfZeros(chunkSize, key);
        for (int index = holes.nextSetBit(0); index >= 0; index = holes.nextSetBit(index + 1)) {
            long remaining = diskSize - index * chunkSize;
            hashes.put(
                    index * HASH_BYTES,
                    remaining < chunkSize ? hashOfZeros(remaining, key) : zeroChunkHash);
        }
        long totalBytes = dataChunks.cardinality() * chunkSize;
        long hashedBytes = 0;
        try (var file = FileChannel.open(path, openOptions(path))) {
            var inFlight = new ArrayDeque<Future<byte[]>>();
            var unsubmittedChunks = dataChunks.stream().iterator();
            for (int index = dataChunks.nextSetBit(0);
                    index >= 0;
                    index = dataChunks.nextSetBit(index + 1)) {
                while (unsubmittedChunks.hasNext() && inFlight.size() < 4 * READER_THREADS) {
                    long from = unsubmittedChunks.nextInt() * chunkSize;
                    inFlight.add(
                            POOL.submit(() ->
                                    hashRange(
                                            file,
                                            new Range(from, Math.min(chunkSize, diskSize - from)),
                                            key)));
                }
                long doneBytes = hashedBytes;
                var nextHash = inFlight.remove();
                try {
                    hashes.put(
                            index * HASH_BYTES,
                            awaitWithProgress(
                                    nextHash, () -> listener.onProgress(doneBytes, totalBytes)));
                } catch (IOException e) {
                    if (!tolerateReadErrors || nextHash.state() != Future.State.FAILED) {
                        throw new IOException(
                                "cannot read %s: %s".formatted(path, e.getMessage()), e);
                    }
                    unreadableChunks.set(index);
                }
                hashedBytes += chunkSize;
                listener.onProgress(hashedBytes, totalBytes);
            }
        }
    }

    /**
     * Waits for the result while reporting progress, so that the caller can cancel the work or
     * detect a stall.
     */
    private static <T> T awaitWithProgress(Future<T> result, Await.Step reportProgress)
            throws IOException {
        while (true) {
            try {
                return result.get(REPORT_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException _) {
                reportProgress.run();
            } catch (ExecutionException e) {
                throw new IOException(FutureFailures.unwrap(e).getMessage(), e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        }
    }

    private int nextSelectedChunk(int index) {
        ACTIVITY_COUNT.incrementAndGet();
        return selectedChunks.nextSetBit(index);
    }

    private static Set<OpenOption> openOptions(Path path) {
        return DiskFiles.supportsDirectIo(path)
                        && DiskFiles.supportsDirectIoBlockSize(path, ALIGNMENT)
                ? Set.of(StandardOpenOption.READ, ExtendedOpenOption.DIRECT)
                : Set.of(StandardOpenOption.READ);
    }

    private static byte[] hashRange(FileChannel file, Range range, long key) throws IOException {
        // An arena is exempt from the JVM's limit for direct buffers, which concurrent resyncs
        // could exhaust.
        try (var arena = Arena.ofConfined()) {
            long bufferBytes =
                    Math.min(BUFFER_BYTES, Math.ceilDiv(range.length(), ALIGNMENT) * ALIGNMENT);
            return hashRange(
                    file,
                    range,
                    arena.allocate(bufferBytes, ALIGNMENT).asByteBuffer(),
                    new ChunkHash(key));
        }
    }

    private static byte[] hashRange(
            FileChannel file, Range range, ByteBuffer buffer, ChunkHash hash) throws IOException {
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
        var hash = new ChunkHash(key);
        try (var arena = Arena.ofConfined()) {
            var zeros = arena.allocate(Math.min(length, BUFFER_BYTES)).asByteBuffer();
            for (long remaining = length; remaining > 0; remaining -= BUFFER_BYTES) {
                hash.update(zeros.slice(0, (int) Math.min(remaining, BUFFER_BYTES)));
            }
        }
        return hash.result();
    }

    /** The hashes are in chunk order. */
    public ByteBuffer concatenatedHashes() {
        return hashes.asReadOnlyBuffer();
    }

    public ChunkSet unreadableChunks() {
        return new ChunkSet(diskSize, unreadableChunks);
    }

    public long diskSize() {
        return diskSize;
    }

    /**
     * Returns the chunks that may differ from the peer's copy, which must have the same size. All
     * other chunks are identical.
     */
    public ChunkSet differingChunks(PeerHashReader peer) throws IOException {
        var differing = new BitSet();
        for (int offset = 0; offset < hashes.capacity(); offset += COMPARE_BATCH_BYTES) {
            if (selectedChunks
                    .get(offset / HASH_BYTES, (offset + COMPARE_BATCH_BYTES) / HASH_BYTES)
                    .isEmpty()) {
                continue;
            }
            var localHashes = new byte[Math.min(COMPARE_BATCH_BYTES, hashes.capacity() - offset)];
            hashes.get(offset, localHashes);
            var peerHashes = peer.read(offset, localHashes.length);
            for (int position = 0; position < localHashes.length; position += HASH_BYTES) {
                if (!Arrays.equals(
                        localHashes,
                        position,
                        position + HASH_BYTES,
                        peerHashes,
                        position,
                        position + HASH_BYTES)) {
                    differing.set((offset + position) / HASH_BYTES);
                }
            }
        }
        differing.and(selectedChunks);
        // The peer may have failed on the same chunk.
        differing.or(unreadableChunks);
        return new ChunkSet(diskSize, differing);
    }

    @Override
    public void close() {
        arena.close();
    }
}
