package dev.belay.qemu.pair;

import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * The file by which a primary asks what its other server's copy of a disk holds, and is told. That
 * server shows it beside the disks.
 *
 * <pre>
 *  block 0   the question: a number that was never used before, and the key of the hashes
 *  block 1   the question that is answered below, 0 while none is; size of the disk; size of a
 *            chunk; bytes read so far, and how many will be; 1 if an even question selects XXH64;
 *            a number that changes while that server works; 1 while the sync is queued there
 *  block 2…  the hashes
 * </pre>
 */
final class ChecksumExchangeFile implements AutoCloseable {
    static final int BLOCK_BYTES = 4096;

    /** Blocks before the hashes. */
    static final int HEADER_BLOCKS = 2;

    static final int CHECKSUMS_OFFSET = HEADER_BLOCKS * BLOCK_BYTES;

    private final FileChannel file;
    private long queueHeartbeats;

    private ChecksumExchangeFile(FileChannel file) {
        this.file = file;
    }

    /** Makes one with no question in it. */
    static ChecksumExchangeFile create(Path path, long diskSize) throws IOException {
        var file =
                FileChannel.open(
                        path,
                        StandardOpenOption.CREATE_NEW,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE);
        file.write(ByteBuffer.allocate(1), (long) totalBlocks(diskSize) * BLOCK_BYTES - 1);
        var exchangeFile = new ChecksumExchangeFile(file);
        exchangeFile.writeProgress(diskSize, 0, 0);
        return exchangeFile;
    }

    /** Of all of it, for such a disk. */
    private static int totalBlocks(long diskSize) {
        return HEADER_BLOCKS + (DiskChecksums.totalHashBytes(diskSize) + BLOCK_BYTES - 1) / BLOCK_BYTES;
    }

    /** 0: none. */
    long readRequestId() throws IOException {
        var id = ByteBuffer.allocate(Long.BYTES);
        return file.read(id, 0) == Long.BYTES ? id.getLong(0) : 0;
    }

    static byte[] encodeRequest(long id) {
        return ByteBuffer.allocate(BLOCK_BYTES).putLong(id).array();
    }

    void writeProgress(long diskSize, long doneBytes, long totalBytes) throws IOException {
        writeHeader(0, diskSize, doneBytes, totalBytes, false);
    }

    /** Asks the primary to wait. That lapses unless it is repeated. */
    void writeQueued(long diskSize) throws IOException {
        queueHeartbeats++;
        writeHeader(0, diskSize, 0, 0, true);
    }

    void writeResponse(long requestId, DiskChecksums checksums) throws IOException {
        write(checksums.bytes(), CHECKSUMS_OFFSET);
        // Last of all: whoever finds it finds the hashes, too.
        writeHeader(requestId, checksums.diskSize(), 0, 0, false);
    }

    private void writeHeader(long requestId, long diskSize, long doneBytes, long totalBytes, boolean isQueued)
            throws IOException {
        write(
                ByteBuffer.allocate(8 * Long.BYTES)
                        .putLong(requestId)
                        .putLong(diskSize)
                        .putLong(DiskChecksums.chunkSize(diskSize))
                        .putLong(doneBytes)
                        .putLong(totalBytes)
                        .putLong(1)
                        .putLong(DiskChecksums.activityCount() + queueHeartbeats)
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

    /** What the primary has got of it. */
    record ResponseHeader(
            long requestId,
            long diskSize,
            long chunkSize,
            long doneBytes,
            long totalBytes,
            boolean hasFastHash,
            long activityCounter,
            boolean isQueued) {
        static ResponseHeader parse(byte[] file) throws IOException {
            if (file.length < CHECKSUMS_OFFSET) {
                throw new IOException(
                        "only " + file.length + " bytes of checksum data were received");
            }
            var header = ByteBuffer.wrap(file, BLOCK_BYTES, BLOCK_BYTES);
            return new ResponseHeader(
                    header.getLong(),
                    header.getLong(),
                    header.getLong(),
                    header.getLong(),
                    header.getLong(),
                    header.getLong() == 1,
                    header.getLong(),
                    header.getLong() == 1);
        }

        /** Fails when it is the answer to another question. */
        void requireMatch(long expectedId, long size) throws IOException {
            if (requestId != expectedId || diskSize != size || chunkSize != DiskChecksums.chunkSize(size)) {
                throw new IOException(
                        "expected checksums for a disk of %d bytes, but got %s"
                                .formatted(size, this));
            }
        }
    }
}
