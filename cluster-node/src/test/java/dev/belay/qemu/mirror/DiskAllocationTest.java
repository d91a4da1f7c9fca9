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

    private DiskAllocation sparseDisk(long size, long... dataOffsets) throws IOException {
        var path = directory.resolve("root.raw");
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            file.setLength(size);
            for (long offset : dataOffsets) {
                file.seek(offset);
                file.write(new byte[(int) MIB]);
            }
        }
        return DiskAllocation.of(path, () -> {});
    }

    @Test
    void progressExcludesHoles() throws IOException {
        var allocation = sparseDisk(4 * GIB, 0, 3 * GIB);

        assertThat(allocation.totalBytes()).isEqualTo(2 * MIB);
        assertThat(allocation.bytesBefore(MIB / 2)).isEqualTo(MIB / 2);
        assertThat(allocation.bytesBefore(3 * GIB)).isEqualTo(MIB);
        assertThat(allocation.bytesBefore(3 * GIB + MIB / 2)).isEqualTo(MIB + MIB / 2);
        assertThat(allocation.bytesBefore(4 * GIB)).isEqualTo(2 * MIB);
    }

    @Test
    void emptyDiskHasNothingToCopy() throws IOException {
        assertThat(sparseDisk(4 * GIB).totalBytes()).isZero();
    }

    /** A 2 TiB disk holds 2 MiB of data, half of which is copied in four seconds. */
    @Test
    void remainingTimeExcludesHoles() throws IOException {
        var allocation = sparseDisk(2048 * GIB, 0, 1024 * GIB);
        var estimator = new CopyTimeEstimator();

        for (int second = 0; second <= 4; second++) {
            long copiedBytes = allocation.bytesBefore(second * allocation.totalBytes() / 8);
            estimator.recordProgress(
                    copiedBytes, allocation.totalBytes() - copiedBytes, Duration.ofSeconds(second));
        }

        assertThat(estimator.remainingTime()).contains(Duration.ofSeconds(4));
    }
}
