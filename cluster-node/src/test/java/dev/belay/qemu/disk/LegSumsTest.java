package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.disk.LegSums.Range;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Where two copies of a disk differ, by their hashes. */
class LegSumsTest {
    private static final int MOST = 100;
    private static final int CHUNK = 256 * 1024;
    private static final long KEY = 4;

    /** Its last chunk is a part of one. */
    private static final int SIZE = 8 * CHUNK + 512;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private Path leg(String name, long size) throws IOException {
        var path = dir.resolve(name);
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(size);
        }
        return path;
    }

    private static void write(Path leg, long at, byte... bytes) throws IOException {
        try (var file = new RandomAccessFile(leg.toFile(), "rw")) {
            file.seek(at);
            file.write(bytes);
        }
    }

    private static LegSums sums(Path leg) throws IOException {
        return LegSums.of(leg, KEY, (_, _) -> {});
    }

    private static List<Range> differing(Path one, Path other) throws IOException {
        try (var first = sums(one);
                var second = sums(other)) {
            var ranges = first.differing(source(second)).ranges(MOST);
            assertThat(second.differing(source(first)).ranges()).containsExactlyElementsOf(ranges);
            return ranges;
        }
    }

    private static LegSums.Source source(LegSums sums) {
        return (offset, length) -> {
            var part = new byte[length];
            sums.bytes().get(offset, part);
            return part;
        };
    }

    @Test
    void aHoleIsTheSameAsZeros() throws IOException {
        var one = leg("one", SIZE);
        var other = leg("other", SIZE);
        assertThat(LegSums.isEmpty(other)).isTrue();
        write(other, 0, new byte[SIZE]);
        assertThat(LegSums.isEmpty(other)).isFalse();

        assertThat(differing(one, other)).isEmpty();
    }

    @Test
    void eachByteThatDiffersIsInARange() throws IOException {
        var bytes = new byte[SIZE];
        new Random(68).nextBytes(bytes);
        var one = leg("one", SIZE);
        var other = leg("other", SIZE);
        write(one, 0, bytes);
        write(other, 0, bytes);
        assertThat(differing(one, other)).isEmpty();

        write(other, 2 * CHUNK - 1, (byte) ~bytes[2 * CHUNK - 1]);
        assertThat(differing(one, other)).containsExactly(new Range(CHUNK, CHUNK));
        write(other, 2 * CHUNK, (byte) ~bytes[2 * CHUNK]);
        assertThat(differing(one, other)).containsExactly(new Range(CHUNK, 2 * CHUNK));
        write(other, SIZE - 1, (byte) ~bytes[SIZE - 1]);
        assertThat(differing(one, other))
                .containsExactly(new Range(CHUNK, 2 * CHUNK), new Range(8 * CHUNK, 512));
    }

    /** Else who knows it could write bytes that are taken for others. */
    @Test
    void anotherKeyMakesOtherHashes() throws IOException {
        var one = leg("one", SIZE);
        assertThat(LegSums.of(one, KEY + 2, (_, _) -> {}).differing(source(sums(one))).ranges())
                .containsExactly(new Range(0, SIZE));
    }

    @Test
    void whatOneAloneHasDiffers() throws IOException {
        var one = leg("one", SIZE);
        write(one, 5 * CHUNK + 77, (byte) 1);

        assertThat(differing(one, leg("other", SIZE))).containsExactly(new Range(5 * CHUNK, CHUNK));
    }

    /** So that QEMU is told of them in a second. */
    @Test
    void rangesAreFewAndStillHaveAllThatDiffers() throws IOException {
        var one = leg("one", SIZE);
        for (int k = 0; k < 8; k += 2) {
            write(one, (long) k * CHUNK, (byte) 1);
        }
        var sums = sums(one);
        var empty = sums(leg("other", SIZE));

        assertThat(sums.differing(source(empty)).ranges(4)).hasSize(4);
        assertThat(sums.differing(source(empty)).ranges(3))
                .containsExactly(new Range(0, 7 * CHUNK));
    }

    @Test
    void aDifferenceAtTheEndOfALargeDiskIsFound() throws IOException {
        long size = 8L << 40;
        long chunk = LegSums.chunk(size);
        var one = leg("one", size);
        write(one, size - 1, (byte) 1);

        assertThat(differing(one, leg("other", size)))
                .containsExactly(new Range(size - chunk, chunk));
    }

    @Test
    void onlyWhatIsNoHoleIsReadAndTold() throws IOException {
        var one = leg("one", SIZE);
        write(one, 3 * CHUNK, (byte) 1);
        write(one, 6 * CHUNK, (byte) 1);
        var told = new ArrayList<String>();
        LegSums.of(one, KEY, (done, total) -> told.add(done / CHUNK + " of " + total / CHUNK));

        assertThat(told).contains("1 of 2").endsWith("2 of 2");
    }

    @Test
    void theHashesOfALargeDiskAreFew() {
        long tebibyte = 1L << 40;
        assertThat(LegSums.length(30L << 30)).isEqualTo(30 * 4096 * LegSums.LENGTH);
        assertThat(LegSums.length(16 * tebibyte)).isLessThanOrEqualTo(8 << 20);
    }

    @Test
    void anOddKeyGivesTheHashesOfTheLastRelease() throws Exception {
        var bytes = new byte[CHUNK];
        new Random(1).nextBytes(bytes);
        var md5 = MessageDigest.getInstance("MD5");
        md5.update(new byte[] {0, 0, 0, 0, 0, 0, 0, 5});

        assertThat(LegSums.of(Files.write(dir.resolve("one"), bytes), 5, (_, _) -> {}).bytes())
                .isEqualTo(ByteBuffer.wrap(md5.digest(bytes)));
    }

    @Test
    void aChunkOfSeveralReadsIsHashedWhole() throws IOException {
        long size = 1L << 40;
        var one = leg("one", size);
        var other = leg("other", size);
        write(one, 0, (byte) 0);
        assertThat(differing(one, other)).isEmpty();
        write(one, 0, (byte) 1);
        assertThat(differing(one, other)).containsExactly(new Range(0, LegSums.chunk(size)));
    }
}
