package dev.belay.lab;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A contiguous part of a file, and its place on the block device. All numbers are bytes.
 *
 * @param isWritten false if the space is only reserved, so that reads return zeros without I/O
 */
record FileExtent(long fileOffset, long deviceOffset, long length, boolean isWritten) {
    /** The block size of every file system in a lab's drive. */
    static final int BLOCK_BYTES = 4096;

    private static final Pattern FILEFRAG_ROW =
            Pattern.compile("(?m)^ *\\d+: *(\\d+)\\.\\. *\\d+: *(\\d+)\\.\\. *\\d+: *(\\d+):(.*)$");

    /** Flushes a file, and returns its extents in file order. */
    static List<FileExtent> listAll(Path file) {
        return FILEFRAG_ROW
                .matcher(Shell.run("filefrag", "-e", "-s", "-b" + BLOCK_BYTES, file.toString()))
                .results()
                .map(row ->
                        new FileExtent(
                                Long.parseLong(row.group(1)) * BLOCK_BYTES,
                                Long.parseLong(row.group(2)) * BLOCK_BYTES,
                                Long.parseLong(row.group(3)) * BLOCK_BYTES,
                                !row.group(4).matches(".*(unwritten|delalloc).*")))
                .toList();
    }

    long fileEnd() {
        return fileOffset + length;
    }

    long deviceEnd() {
        return deviceOffset + length;
    }

    /** Returns the part within a range of the file. Its length is zero if there is none. */
    FileExtent clip(long from, long to) {
        long start = Math.max(from, fileOffset);
        return new FileExtent(
                start,
                deviceOffset + start - fileOffset,
                Math.max(0, Math.min(to, fileEnd()) - start),
                isWritten);
    }
}
