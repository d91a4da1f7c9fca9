package dev.belay.chaos;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A line that a client wrote to the test guest, and its place on the guest's disk.
 *
 * @param requestNumber increases with each line that the client sends
 * @param isInFullBlock whether the guest has written its block of the disk to the end
 */
record StoredLine(long offset, String text, long requestNumber, boolean isInFullBlock) {
    /** The block size of the guest's file system. */
    private static final int BLOCK_BYTES = 4096;

    /** Matches a whole line, as {@link RecordingClient} sends it under the name from the run. */
    private static final Pattern LINE =
            Pattern.compile("\n([a-z-]+-writes-outside-[0-9a-z]+-([0-9]{1,18}))(?=\n)");

    /** Returns the lines in a part of a disk, except those that cross the end of a block. */
    static List<StoredLine> findAll(byte[] part, long partOffset) {
        var lines = new ArrayList<StoredLine>();
        for (int start = 0; start + BLOCK_BYTES <= part.length; start += BLOCK_BYTES) {
            // Most of the disk is empty, and a block of lines never starts with a zero.
            if (part[start] != 0) {
                var block = new String(part, start, BLOCK_BYTES, ISO_8859_1);
                for (var match : LINE.matcher(block).results().toList()) {
                    lines.add(
                            new StoredLine(
                                    partOffset + start + match.start(1),
                                    match.group(1),
                                    Long.parseLong(match.group(2)),
                                    block.indexOf('\0') < 0));
                }
            }
        }
        return List.copyOf(lines);
    }

    static Optional<StoredLine> newest(List<StoredLine> lines) {
        return lines.stream().max(Comparator.comparingLong(StoredLine::requestNumber));
    }

    /**
     * Returns the newest line whose block the guest will never write again. The guest would
     * overwrite damage in the block that it still appends to, or spread it to both copies.
     */
    static Optional<StoredLine> newestInFinishedBlock(List<StoredLine> lines) {
        return newest(lines)
                .flatMap(last ->
                        newest(
                                lines.stream()
                                        .filter(StoredLine::isInFullBlock)
                                        .filter(line -> line.blockOffset() != last.blockOffset())
                                        .toList()));
    }

    long blockOffset() {
        return offset / BLOCK_BYTES * BLOCK_BYTES;
    }
}
