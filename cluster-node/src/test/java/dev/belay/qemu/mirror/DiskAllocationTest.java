package dev.belay.qemu.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.replication.CopyTimeEstimator;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the progress calculation for copying a very sparse disk. */
class DiskAllocationTest {
    private static final long MIB = 1 << 20;
    private static final long GIB = 1 << 30;

    @TempDir private Path directory;

    private DiskAllocation allocationOfSparseDisk(long size, long... dataOffsets)
            throws IOException {
        var path = directory.resolve("root.raw");
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(size);
            for (long offset : dataOffsets) {
                file.seek(offset);
                file.write(new byte[(int) MIB]);
            }
        }
        return DiskAllocation.scan(path, () -> {});
    }

    @Test
    void progressExcludesHoles() throws IOException {
        var allocation = allocationOfSparseDisk(4 * GIB, 0, 3 * GIB);

        assertThat(allocation.totalDataBytes()).isEqualTo(2 * MIB);
        assertThat(allocation.dataBytesBefore(MIB / 2)).isEqualTo(MIB / 2);
        assertThat(allocation.dataBytesBefore(3 * GIB)).isEqualTo(MIB);
        assertThat(allocation.dataBytesBefore(3 * GIB + MIB / 2)).isEqualTo(MIB + MIB / 2);
        assertThat(allocation.dataBytesBefore(4 * GIB)).isEqualTo(2 * MIB);
    }

    @Test
    void emptyDiskHasNothingToCopy() throws IOException {
        assertThat(allocationOfSparseDisk(4 * GIB).totalDataBytes()).isZero();
    }

    /** A 2 TiB disk holds 2 MiB of data, half of which is copied in four seconds. */
    @Test
    void remainingTimeExcludesHoles() throws IOException {
        var allocation = allocationOfSparseDisk(2048 * GIB, 0, 1024 * GIB);
        var estimator = new CopyTimeEstimator();

        for (int second = 0; second <= 4; second++) {
            long copiedBytes = allocation.dataBytesBefore(second * allocation.totalDataBytes() / 8);
            estimator.recordProgress(
                    copiedBytes,
                    allocation.totalDataBytes() - copiedBytes,
                    Duration.ofSeconds(second));
        }

        assertThat(estimator.remainingTime()).contains(Duration.ofSeconds(4));
    }
}
