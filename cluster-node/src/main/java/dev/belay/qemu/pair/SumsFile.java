package dev.belay.qemu.pair;

import dev.belay.qemu.disk.LegSums;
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
final class SumsFile implements AutoCloseable {
    static final int BLOCK = 4096;

    /** Blocks before the hashes. */
    static final int HEAD = 2;

    static final int SUMS = HEAD * BLOCK;

    private final FileChannel file;
    private long queuedChecks;

    private SumsFile(FileChannel file) {
        this.file = file;
    }

    /** Makes one with no question in it. */
    static SumsFile create(Path path, long diskSize) throws IOException {
        var file =
                FileChannel.open(
                        path,
                        StandardOpenOption.CREATE_NEW,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE);
        file.write(ByteBuffer.allocate(1), (long) blocks(diskSize) * BLOCK - 1);
        var sums = new SumsFile(file);
        sums.reading(diskSize, 0, 0);
        return sums;
    }

    /** Of all of it, for such a disk. */
    private static int blocks(long diskSize) {
        return HEAD + (LegSums.length(diskSize) + BLOCK - 1) / BLOCK;
    }

    /** 0: none. */
    long question() throws IOException {
        var number = ByteBuffer.allocate(Long.BYTES);
        return file.read(number, 0) == Long.BYTES ? number.getLong(0) : 0;
    }

    static byte[] question(long number) {
        return ByteBuffer.allocate(BLOCK).putLong(number).array();
    }

    void reading(long diskSize, long done, long total) throws IOException {
        head(0, diskSize, done, total, false);
    }

    /** Asks the primary to wait. That lapses unless it is repeated. */
    void queued(long diskSize) throws IOException {
        queuedChecks++;
        head(0, diskSize, 0, 0, true);
    }

    void answer(long question, LegSums sums) throws IOException {
        write(sums.bytes(), SUMS);
        // Last of all: whoever finds it finds the hashes, too.
        head(question, sums.size(), 0, 0, false);
    }

    private void head(long question, long diskSize, long done, long total, boolean isQueued)
            throws IOException {
        write(
                ByteBuffer.allocate(8 * Long.BYTES)
                        .putLong(question)
                        .putLong(diskSize)
                        .putLong(LegSums.chunk(diskSize))
                        .putLong(done)
                        .putLong(total)
                        .putLong(1)
                        .putLong(LegSums.activity() + queuedChecks)
                        .putLong(isQueued ? 1 : 0)
                        .flip(),
                BLOCK);
    }

    private void write(ByteBuffer bytes, long at) throws IOException {
        while (bytes.hasRemaining()) {
            file.write(bytes, at + bytes.position());
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }

    /** What the primary has got of it. */
    record Answer(
            long question,
            long diskSize,
            long chunk,
            long done,
            long total,
            boolean hasFastHash,
            long activity,
            boolean isQueued) {
        static Answer in(byte[] file) throws IOException {
            if (file.length < SUMS) {
                throw new IOException(
                        "only " + file.length + " bytes of checksum data were received");
            }
            var head = ByteBuffer.wrap(file, BLOCK, BLOCK);
            return new Answer(
                    head.getLong(),
                    head.getLong(),
                    head.getLong(),
                    head.getLong(),
                    head.getLong(),
                    head.getLong() == 1,
                    head.getLong(),
                    head.getLong() == 1);
        }

        /** Fails when it is the answer to another question. */
        void require(long asked, long size) throws IOException {
            if (question != asked || diskSize != size || chunk != LegSums.chunk(size)) {
                throw new IOException(
                        "expected checksums for a disk of %d bytes, but got %s"
                                .formatted(size, this));
            }
        }
    }
}
