package dev.belay.qemu;

import dev.belay.backup.Checksum;
import dev.belay.model.ByteCount;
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

/**
 * A file as it was written.
 *
 * @param sum SHA-256 of its bytes, in hexadecimal
 */
record WrittenImage(long bytes, String sum) {
    private static final int BLOCK = 64 * 1024;

    /**
     * If gigabytes waited in memory to be written at once, the disk would answer nobody for
     * seconds, and count as one that has failed.
     */
    private static final long WRITTEN_AT_ONCE = 16L << 20;

    /**
     * Returns when all is on the disk.
     *
     * @param expected so many bytes; more than that are not written
     * @param progress gets the bytes written so far, after each block
     */
    static WrittenImage copy(InputStream from, Path to, long expected, LongConsumer progress)
            throws IOException {
        var sum = NativeDigest.of("SHA-256");
        long bytes = 0;
        long forced = 0;
        try (var file =
                FileChannel.open(to, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            var block = new byte[BLOCK];
            for (int n = from.read(block); n >= 0 && bytes <= expected; n = from.read(block)) {
                sum.update(block, 0, n);
                var left = ByteBuffer.wrap(block, 0, n);
                while (left.hasRemaining()) {
                    bytes += file.write(left);
                }
                if (bytes - forced >= WRITTEN_AT_ONCE) {
                    file.force(false);
                    forced = bytes;
                }
                progress.accept(bytes);
            }
            file.force(true);
        }
        return new WrittenImage(bytes, HexFormat.of().formatHex(sum.digest()));
    }

    /** Reads a file that another program has written, and returns when all of it is on the disk. */
    static WrittenImage of(Path file, Consumer<ByteCount> progress) throws IOException {
        DurableFile.force(file);
        var sum = Checksum.of(file, Checksum.bytesOf(Files.size(file), progress));
        return new WrittenImage(sum.bytes(), sum.sha256());
    }
}
