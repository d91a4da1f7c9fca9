package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SmallestHoleTest {
    @ParameterizedTest
    @CsvSource({"10, 100, 100, 1024", "10, 100, 99, 64", "10, 8000, 160, 1024", "10, 8000, 159, 64"})
    void smallHolesAreFilledOnlyIfTheCopyStillFits(
            long dataGiB, long diskGiB, long freeGiB, long holeKiB) {
        assertThat(QemuImg.smallestHole(dataGiB << 30, diskGiB << 30, freeGiB << 30))
                .isEqualTo(holeKiB << 10);
    }
}
