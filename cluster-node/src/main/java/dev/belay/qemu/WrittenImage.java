package dev.belay.qemu;

import dev.belay.backup.Checksum;
import dev.belay.job.ByteCounter;
import dev.belay.model.ByteProgress;
import dev.belay.os.DurableFile;
import dev.belay.os.NativeDigest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HexFormat;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/** The size and hexadecimal checksum of an image file that has been written durably. */
record WrittenImage(long bytes, String sha256) {
    private static final int BLOCK_BYTES = 64 * 1024;

    /**
     * Flushing gigabytes at once would stall the disk for seconds, and the node would then treat
     * the disk as failed.
     */
    private static final long MAX_UNFLUSHED_BYTES = 16L << 20;

    /**
     * Copies the stream to a new file and flushes the file to disk. Copying stops early if the
     * stream is longer than {@code expectedBytes}.
     *
     * @param progress receives the number of bytes written so far, after each block
     */
    static WrittenImage copy(InputStream from, Path to, long expectedBytes, LongConsumer progress)
            throws IOException {
        var digest = NativeDigest.of("SHA-256");
        long writtenBytes = 0;
        long flushedBytes = 0;
        try (var file =
                FileChannel.open(to, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            var block = new byte[BLOCK_BYTES];
            for (int n = from.read(block);
                    n >= 0 && writtenBytes <= expectedBytes;
                    n = from.read(block)) {
                digest.update(block, 0, n);
                var buffer = ByteBuffer.wrap(block, 0, n);
                while (buffer.hasRemaining()) {
                    writtenBytes += file.write(buffer);
                }
                if (writtenBytes - flushedBytes >= MAX_UNFLUSHED_BYTES) {
                    file.force(false);
                    flushedBytes = writtenBytes;
                }
                progress.accept(writtenBytes);
            }
            file.force(true);
        }
        return new WrittenImage(writtenBytes, HexFormat.of().formatHex(digest.digest()));
    }

    /** Flushes a file that another program has written, and computes its checksum. */
    static WrittenImage flushAndChecksum(Path file, Consumer<ByteProgress> progress)
            throws IOException {
        DurableFile.force(file);
        var checksum = Checksum.of(file, new ByteCounter(Files.size(file), progress));
        return new WrittenImage(checksum.bytes(), checksum.sha256());
    }
}
