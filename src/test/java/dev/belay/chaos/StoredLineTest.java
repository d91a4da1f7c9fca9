package dev.belay.chaos;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests how chaos chooses the line to damage on the disk of a test guest. */
class StoredLineTest {
    private static final int BLOCK = 4096;
    private static final int PART_OFFSET = 1 << 20;

    private final byte[] part = new byte[8 * BLOCK];

    /** Writes the lines 1000 and up, each of which takes 39 bytes. */
    private List<StoredLine> writeLines(int block, int count) {
        var bytes =
                IntStream.range(1000, 1000 + count)
                        .mapToObj(number -> "fast-mirror-writes-outside-t8k2z0-" + number + "\n")
                        .collect(joining())
                        .getBytes(ISO_8859_1);
        System.arraycopy(bytes, 0, part, block * BLOCK, bytes.length);
        return StoredLine.findAll(part, PART_OFFSET);
    }

    @Test
    void findsLinesAtTheirOffsetsWithoutLineBreaks() {
        var lines = writeLines(2, 300);

        assertThat(lines)
                .hasSizeGreaterThan(290)
                .allSatisfy(line ->
                        assertThat(
                                        new String(
                                                part,
                                                (int) line.offset() - PART_OFFSET - 1,
                                                40,
                                                ISO_8859_1))
                                .isEqualTo("\n" + line.text() + "\n"));
        assertThat(StoredLine.newest(lines).map(StoredLine::requestNumber)).contains(1299L);
    }

    @Test
    void choosesNoBlockThatGuestMayWriteAgain() {
        // A crash can leave an unfinished block behind that belongs to no file.
        var _ = writeLines(0, 5);
        assertThat(StoredLine.newestInFinishedBlock(writeLines(2, 50))).isEmpty();
        // The first block is full, but no later line shows that the guest has recorded that.
        assertThat(StoredLine.newestInFinishedBlock(writeLines(2, 106))).isEmpty();

        assertThat(
                        StoredLine.newestInFinishedBlock(writeLines(2, 300))
                                .map(StoredLine::blockOffset))
                .contains(PART_OFFSET + 3L * BLOCK);
    }
}
