package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.disk.DiskChecksums.Range;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how checksums (one hash per chunk) locate the differences between two copies of a disk. */
class DiskChecksumsTest {
    private static final int MAX_RANGES = 100;
    private static final int CHUNK_BYTES = 256 * 1024;

    /** The key is even, because an odd key selects the legacy hash function. */
    private static final long HASH_KEY = 4;

    /** The disk ends with a partial chunk. */
    private static final int DISK_BYTES = 8 * CHUNK_BYTES + 512;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private Path createDisk(String name, long size) throws IOException {
        var path = dir.resolve(name);
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(size);
        }
        return path;
    }

    private static void write(Path disk, long offset, byte... bytes) throws IOException {
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.seek(offset);
            file.write(bytes);
        }
    }

    private static DiskChecksums checksums(Path disk) throws IOException {
        return DiskChecksums.of(disk, HASH_KEY, (_, _) -> {});
    }

    private static List<Range> differingRanges(Path disk, Path peerDisk) throws IOException {
        try (var localChecksums = checksums(disk);
                var peerChecksums = checksums(peerDisk)) {
            var ranges =
                    localChecksums
                            .differingChunks(hashReader(peerChecksums))
                            .coveringRanges(MAX_RANGES);
            assertThat(peerChecksums.differingChunks(hashReader(localChecksums)).ranges())
                    .containsExactlyElementsOf(ranges);
            return ranges;
        }
    }

    private static DiskChecksums.PeerHashReader hashReader(DiskChecksums checksums) {
        return (offset, length) -> {
            var bytes = new byte[length];
            checksums.concatenatedHashes().get(offset, bytes);
            return bytes;
        };
    }

    @Test
    void treatsHoleAsZeros() throws IOException {
        var disk = createDisk("local", DISK_BYTES);
        var peerDisk = createDisk("peer", DISK_BYTES);
        assertThat(DiskChecksums.hasOnlyHoles(peerDisk)).isTrue();
        write(peerDisk, 0, new byte[DISK_BYTES]);
        assertThat(DiskChecksums.hasOnlyHoles(peerDisk)).isFalse();

        assertThat(differingRanges(disk, peerDisk)).isEmpty();
    }

    @Test
    void rangesCoverEveryDifferingByte() throws IOException {
        var bytes = new byte[DISK_BYTES];
        new Random(68).nextBytes(bytes);
        var disk = createDisk("local", DISK_BYTES);
        var peerDisk = createDisk("peer", DISK_BYTES);
        write(disk, 0, bytes);
        write(peerDisk, 0, bytes);
        assertThat(differingRanges(disk, peerDisk)).isEmpty();

        write(peerDisk, 2 * CHUNK_BYTES - 1, (byte) ~bytes[2 * CHUNK_BYTES - 1]);
        assertThat(differingRanges(disk, peerDisk))
                .containsExactly(new Range(CHUNK_BYTES, CHUNK_BYTES));
        write(peerDisk, 2 * CHUNK_BYTES, (byte) ~bytes[2 * CHUNK_BYTES]);
        assertThat(differingRanges(disk, peerDisk))
                .containsExactly(new Range(CHUNK_BYTES, 2 * CHUNK_BYTES));
        write(peerDisk, DISK_BYTES - 1, (byte) ~bytes[DISK_BYTES - 1]);
        assertThat(differingRanges(disk, peerDisk))
                .containsExactly(
                        new Range(CHUNK_BYTES, 2 * CHUNK_BYTES), new Range(8 * CHUNK_BYTES, 512));
    }

    /** The key makes the hashes unpredictable, so that a guest cannot write colliding data. */
    @Test
    void hashesDependOnKey() throws IOException {
        var disk = createDisk("local", DISK_BYTES);
        assertThat(
                        DiskChecksums.of(disk, HASH_KEY + 2, (_, _) -> {})
                                .differingChunks(hashReader(checksums(disk)))
                                .ranges())
                .containsExactly(new Range(0, DISK_BYTES));
    }

    @Test
    void findsDataPresentInOnlyOneCopy() throws IOException {
        var disk = createDisk("local", DISK_BYTES);
        write(disk, 5 * CHUNK_BYTES + 77, (byte) 1);

        assertThat(differingRanges(disk, createDisk("peer", DISK_BYTES)))
                .containsExactly(new Range(5 * CHUNK_BYTES, CHUNK_BYTES));
    }

    /** The number of ranges is limited so that they can be passed to QEMU quickly. */
    @Test
    void mergesRangesToStayWithinLimit() throws IOException {
        var disk = createDisk("local", DISK_BYTES);
        for (int i = 0; i < 8; i += 2) {
            write(disk, (long) i * CHUNK_BYTES, (byte) 1);
        }
        var checksums = checksums(disk);
        var emptyDiskChecksums = checksums(createDisk("peer", DISK_BYTES));

        assertThat(checksums.differingChunks(hashReader(emptyDiskChecksums)).coveringRanges(4))
                .hasSize(4);
        assertThat(checksums.differingChunks(hashReader(emptyDiskChecksums)).coveringRanges(3))
                .containsExactly(new Range(0, 7 * CHUNK_BYTES));
    }

    @Test
    void findsDifferenceAtEndOfLargeDisk() throws IOException {
        long size = 8L << 40;
        long chunkBytes = DiskChecksums.chunkSize(size);
        var disk = createDisk("local", size);
        write(disk, size - 1, (byte) 1);

        assertThat(differingRanges(disk, createDisk("peer", size)))
                .containsExactly(new Range(size - chunkBytes, chunkBytes));
    }

    @Test
    void skipsHolesAndExcludesThemFromProgress() throws IOException {
        var disk = createDisk("local", DISK_BYTES);
        write(disk, 3 * CHUNK_BYTES, (byte) 1);
        write(disk, 6 * CHUNK_BYTES, (byte) 1);
        var progressReports = new ArrayList<String>();
        DiskChecksums.of(
                disk,
                HASH_KEY,
                (done, total) ->
                        progressReports.add(done / CHUNK_BYTES + " of " + total / CHUNK_BYTES));

        assertThat(progressReports).contains("1 of 2").endsWith("2 of 2");
    }

    @Test
    void limitsTotalHashSizeForLargeDisks() {
        long tebibyte = 1L << 40;
        assertThat(DiskChecksums.totalHashBytes(30L << 30))
                .isEqualTo(30 * 4096 * DiskChecksums.HASH_BYTES);
        assertThat(DiskChecksums.totalHashBytes(16 * tebibyte)).isLessThanOrEqualTo(8 << 20);
    }

    @Test
    void hashCoversWholeChunkWhenChunkNeedsSeveralReads() throws IOException {
        long size = 1L << 40;
        var disk = createDisk("local", size);
        var peerDisk = createDisk("peer", size);
        write(disk, 0, (byte) 0);
        assertThat(differingRanges(disk, peerDisk)).isEmpty();
        write(disk, 0, (byte) 1);
        assertThat(differingRanges(disk, peerDisk))
                .containsExactly(new Range(0, DiskChecksums.chunkSize(size)));
    }
}
