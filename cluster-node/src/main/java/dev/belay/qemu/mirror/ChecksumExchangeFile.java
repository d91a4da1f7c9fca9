package dev.belay.qemu.mirror;

import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.BitSet;

/**
 * The file through which a primary requests and receives the checksums of its peer's disk copy. The
 * peer exports the file over NBD, along with the disks.
 *
 * <pre>
 *  block 0   request ID: a unique number, which is also the hash key
 *  block 1   response header:
 *              ID of the completed request, or 0
 *              disk size and chunk size
 *              bytes read so far, and total bytes to read
 *              always 1; without it, Belay 0.4.0 would expect MD5 instead of XXH64
 *              a counter that changes while the peer is working
 *              1 while the sync is queued on the peer
 *  block 2…  checksums
 *  last      optional selection: the request ID, and one bit for each chunk to hash
 * </pre>
 */
public final class ChecksumExchangeFile implements AutoCloseable {
    static final int BLOCK_BYTES = 4096;

    static final int HEADER_BLOCKS = 2;

    static final int CHECKSUMS_OFFSET = HEADER_BLOCKS * BLOCK_BYTES;

    private final FileChannel file;
    private long queuedStatusCount;

    private ChecksumExchangeFile(FileChannel file) {
        this.file = file;
    }

    /** Creates a file with no pending request. */
    public static ChecksumExchangeFile create(Path path, long diskSize) throws IOException {
        var file =
                FileChannel.open(
                        path,
                        StandardOpenOption.CREATE_NEW,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE);
        file.write(
                ByteBuffer.allocate(1), selectionOffset(diskSize) + selectionBytes(diskSize) - 1);
        var exchangeFile = new ChecksumExchangeFile(file);
        exchangeFile.writeProgress(diskSize, 0, 0);
        return exchangeFile;
    }

    private static int totalBlocks(long diskSize) {
        return HEADER_BLOCKS
                + (DiskChecksums.totalHashBytes(diskSize) + BLOCK_BYTES - 1) / BLOCK_BYTES;
    }

    /** Returns the current request ID, or 0 if there is no request. */
    public long readRequestId() throws IOException {
        var id = ByteBuffer.allocate(Long.BYTES);
        return file.read(id, 0) == Long.BYTES ? id.getLong(0) : 0;
    }

    static long selectionOffset(long diskSize) {
        return (long) totalBlocks(diskSize) * BLOCK_BYTES;
    }

    private static int selectionBytes(long diskSize) {
        int chunkCount = DiskChecksums.totalHashBytes(diskSize) / DiskChecksums.HASH_BYTES;
        return Math.ceilDiv(Long.BYTES + Math.ceilDiv(chunkCount, Byte.SIZE), BLOCK_BYTES)
                * BLOCK_BYTES;
    }

    static byte[] encodeSelection(long requestId, ChunkSet chunks) {
        return ByteBuffer.allocate(selectionBytes(chunks.diskSize()))
                .putLong(requestId)
                .put(chunks.toBitSet().toByteArray())
                .array();
    }

    /** Returns the chunks that a request asks for, by default all of them. */
    public ChunkSet readSelection(long requestId, long diskSize) throws IOException {
        var selection = ByteBuffer.allocate(selectionBytes(diskSize));
        return file.read(selection, selectionOffset(diskSize)) == selection.capacity()
                        && selection.flip().getLong() == requestId
                ? new ChunkSet(diskSize, new BitSet()).union(BitSet.valueOf(selection))
                : ChunkSet.all(diskSize);
    }

    static byte[] encodeRequest(long id) {
        return ByteBuffer.allocate(BLOCK_BYTES).putLong(id).array();
    }

    public void writeProgress(long diskSize, long doneBytes, long totalBytes) throws IOException {
        writeHeader(0, diskSize, doneBytes, totalBytes, false);
    }

    /**
     * Reports that the disk sync is waiting in the peer's queue. Call this repeatedly, or the
     * primary stops waiting.
     */
    public void writeQueuedStatus(long diskSize) throws IOException {
        queuedStatusCount++;
        writeHeader(0, diskSize, 0, 0, true);
    }

    public void writeResponse(long requestId, DiskChecksums checksums) throws IOException {
        write(checksums.concatenatedHashes(), CHECKSUMS_OFFSET);
        // Write the header last, so that the primary never reads incomplete checksums.
        writeHeader(requestId, checksums.diskSize(), 0, 0, false);
    }

    private void writeHeader(
            long requestId, long diskSize, long doneBytes, long totalBytes, boolean isQueued)
            throws IOException {
        write(
                ByteBuffer.allocate(8 * Long.BYTES)
                        .putLong(requestId)
                        .putLong(diskSize)
                        .putLong(DiskChecksums.chunkSize(diskSize))
                        .putLong(doneBytes)
                        .putLong(totalBytes)
                        .putLong(1)
                        .putLong(DiskChecksums.activityCount() + queuedStatusCount)
                        .putLong(isQueued ? 1 : 0)
                        .flip(),
                BLOCK_BYTES);
    }

    private void write(ByteBuffer bytes, long offset) throws IOException {
        while (bytes.hasRemaining()) {
            file.write(bytes, offset + bytes.position());
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    record ResponseHeader(
            long requestId,
            long diskSize,
            long chunkSize,
            long doneBytes,
            long totalBytes,
            long activityCounter,
            boolean isQueued) {
        static ResponseHeader parse(byte[] content) throws IOException {
            if (content.length < CHECKSUMS_OFFSET) {
                throw new IOException(
                        "only " + content.length + " bytes of checksum data were received");
            }
            var header = ByteBuffer.wrap(content, BLOCK_BYTES, BLOCK_BYTES).asLongBuffer();
            return new ResponseHeader(
                    header.get(0),
                    header.get(1),
                    header.get(2),
                    header.get(3),
                    header.get(4),
                    header.get(6),
                    header.get(7) == 1);
        }

        /**
         * Throws unless this is the response to the given request, for a disk of the given size.
         */
        void requireMatch(long expectedId, long expectedSize) throws IOException {
            if (requestId != expectedId
                    || diskSize != expectedSize
                    || chunkSize != DiskChecksums.chunkSize(expectedSize)) {
                throw new IOException(
                        "expected checksums for a disk of %d bytes, but got %s"
                                .formatted(expectedSize, this));
            }
        }
    }
}
