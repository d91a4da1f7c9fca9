package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests what the node does with a change map. {@code RealChangeMapTest} covers the marking of
 * writes.
 */
class ChangeMapTest {
    private static final long REGION_BYTES = 64L << 20;

    private final Path disk;
    private final ChangeMap map;

    ChangeMapTest(@TempDir Path directory) throws IOException {
        disk = directory.resolve("root.raw");
        resize(4 * REGION_BYTES);
        map = ChangeMap.of(disk);
        map.open();
    }

    private void resize(long bytes) throws IOException {
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            file.setLength(bytes);
        }
    }

    private void writeRegion(int region) throws IOException {
        var _ =
                map.access(file -> {
                    file.fillRegion(
                            file.readHeader(), region, file.readHeader().current().generation());
                    return region;
                });
    }

    private long regionsChangedSince(ChangePoint point) throws IOException {
        return map.access(file -> file.changesSince(point)).bytes() / REGION_BYTES;
    }

    private void assertUnknown(ChangePoint point) {
        assertThatThrownBy(() -> regionsChangedSince(point)).isInstanceOf(IOException.class);
    }

    @ParameterizedTest
    @CsvSource({"true,1", "false,2"})
    void warmRegionsCountAsChangedOnlyAfterCrash(boolean isClosed, int expectedRegions)
            throws IOException {
        writeRegion(0);
        map.cool();
        writeRegion(1);
        var point = map.advance();
        writeRegion(2);

        map.hold().release(isClosed);
        map.open();

        assertThat(regionsChangedSince(point)).isEqualTo(expectedRegions);
    }

    @Test
    void rolledBackMapNeverAcceptsPointFromItsLostFuture() throws IOException {
        var past = map.advance();
        var saved = Files.readAllBytes(map.file());
        var future = map.advance();

        Files.write(map.file(), saved);
        assertUnknown(past);
        map.open();
        map.cool();

        assertUnknown(future);
        assertThat(regionsChangedSince(past)).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void editOfClosedDiskOrMapInvalidatesAllPoints(boolean editsMap) throws IOException {
        var point = map.advance();
        map.sealAfterCrash();
        var file = editsMap ? map.file() : disk;
        var sealedAt = Files.getAttribute(file, "unix:ctime");

        // The file system's clock may be coarse.
        await().until(() ->
                !Files.getAttribute(
                                Files.write(
                                        file,
                                        Files.readAllBytes(map.file()),
                                        StandardOpenOption.WRITE),
                                "unix:ctime")
                        .equals(sealedAt));
        map.open();

        assertUnknown(point);
    }

    @Test
    void trackingContinuesAfterResizeToEightTebibytes() throws IOException {
        var before = map.advance();
        resize(8L << 40);
        map.reset();
        var after = map.advance();
        writeRegion(4095);

        assertUnknown(before);
        assertThat(map.access(file -> file.changesSince(after)).ranges())
                .containsExactly(new DiskChecksums.Range((8L << 40) - (2L << 30), 2L << 30));
    }

    @Test
    void damageIsDetectedOrHarmless() throws IOException {
        var point = map.advance();
        writeRegion(1);
        var expected = map.access(file -> file.changesSince(point)).toBitSet();
        var intact = Files.readAllBytes(map.file());
        var random = new Random(79);
        int detected = 0;
        for (int round = 0; round < 300; round++) {
            var bytes = intact.clone();
            int offset = random.nextInt(bytes.length);
            switch (round % 3) {
                case 0 -> bytes[offset] ^= (byte) (1 << random.nextInt(8));
                case 1 -> Arrays.fill(bytes, offset & -512, (offset & -512) + 512, (byte) 0);
                default -> bytes = Arrays.copyOf(bytes, offset);
            }
            Files.write(map.file(), bytes);
            try {
                assertThat(map.access(file -> file.changesSince(point)).toBitSet())
                        .isEqualTo(expected);
            } catch (IOException _) {
                detected++;
            }
        }
        assertThat(detected).isGreaterThan(150);
    }

    @ParameterizedTest
    @ValueSource(longs = {4 * REGION_BYTES, 5 * REGION_BYTES + (1 << 20), 8L << 40})
    void forgettingPointsKeepsWritesSinceSyncPoint(long newSize) throws IOException {
        writeRegion(0);
        var point = map.advance();
        var _ =
                map.access(file -> {
                    file.writeSyncPoint(new SyncPoint(point, point));
                    return point;
                });
        writeRegion(2);
        resize(newSize);

        map.forgetPoints();
        // A failed growth is retried.
        map.forgetPoints();

        assertUnknown(point);
        assertThat(map.recentChanges().orElseThrow().ranges())
                .containsExactly(new DiskChecksums.Range(2 * REGION_BYTES, REGION_BYTES));
        assertThat(regionsChangedSince(map.advance())).isZero();
    }
}
