package dev.belay.lab;

import static dev.belay.lab.FileExtent.BLOCK_BYTES;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** Reads and changes ranges of bytes in a file. */
final class FileBytes {
    private FileBytes() {}

    /** Inverts every bit in a range, so that each byte differs afterward, and flushes the file. */
    static void invert(Path file, long offset, int length) throws IOException {
        try (var open = new RandomAccessFile(file.toFile(), "rw")) {
            var bytes = new byte[length];
            open.seek(offset);
            open.readFully(bytes);
            for (int i = 0; i < length; i++) {
                bytes[i] = (byte) ~bytes[i];
            }
            open.seek(offset);
            open.write(bytes);
            open.getFD().sync();
        }
    }

    /**
     * Reads a range past the page cache, with {@code dd} because Java has no standard option for
     * direct I/O. The result is shorter if the file ends earlier.
     */
    static byte[] readDirectly(Path file, long offset, int length) throws IOException {
        int skipped = (int) (offset % BLOCK_BYTES);
        var command =
                List.of(
                        "dd",
                        "if=" + file,
                        "iflag=direct,skip_bytes,count_bytes",
                        "bs=1M",
                        "skip=" + (offset - skipped),
                        "count=" + Math.ceilDiv(skipped + length, BLOCK_BYTES) * BLOCK_BYTES,
                        "status=none");
        var out = new ByteArrayOutputStream();
        var result = Shell.tryRunInto(out, "", command.toArray(String[]::new));
        if (!result.isOk()) {
            throw new IOException(result.err().strip());
        }
        return Arrays.copyOfRange(
                out.toByteArray(),
                Math.min(skipped, out.size()),
                Math.min(skipped + length, out.size()));
    }
}
