package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How far the copy of a disk is that is nearly all hole. */
class DiskDataTest {
    private static final long MIB = 1 << 20;
    private static final long GIB = 1 << 30;

    @TempDir private Path folder;

    private DiskData disk(long size, long... places) throws IOException {
        var leg = folder.resolve("root.raw");
        try (var file = new RandomAccessFile(leg.toFile(), "rw")) {
            file.setLength(size);
            for (long place : places) {
                file.seek(place);
                file.write(new byte[(int) MIB]);
            }
        }
        return DiskData.of(leg, () -> {});
    }

    @Test
    void onlyDataCounts() throws IOException {
        var data = disk(4 * GIB, 0, 3 * GIB);

        assertThat(data.total()).isEqualTo(2 * MIB);
        assertThat(data.before(MIB / 2)).isEqualTo(MIB / 2);
        assertThat(data.before(3 * GIB)).isEqualTo(MIB);
        assertThat(data.before(3 * GIB + MIB / 2)).isEqualTo(MIB + MIB / 2);
        assertThat(data.before(4 * GIB)).isEqualTo(2 * MIB);
    }

    @Test
    void anEmptyDiskHasNothingToCopy() throws IOException {
        assertThat(disk(4 * GIB).total()).isZero();
    }

    /** Two MiB in 2 TiB, of which one is copied after four seconds. */
    @Test
    void theTimeThatIsLeftIsThatOfTheData() throws IOException {
        var data = disk(2048 * GIB, 0, 1024 * GIB);
        var pace = new CopyPace();

        for (int second = 0; second <= 4; second++) {
            long done = data.before(second * data.total() / 8);
            pace.copied(done, data.total() - done, Duration.ofSeconds(second));
        }

        assertThat(pace.left()).contains(Duration.ofSeconds(4));
    }
}
