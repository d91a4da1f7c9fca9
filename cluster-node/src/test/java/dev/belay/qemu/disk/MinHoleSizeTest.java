package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MinHoleSizeTest {
    @ParameterizedTest
    @CsvSource({
        "10, 100, 100, 1024",
        "10, 100, 99, 64",
        "10, 8000, 160, 1024",
        "10, 8000, 159, 64"
    })
    void fillsSmallHolesOnlyIfFreeSpaceIsSufficient(
            long dataGiB, long diskGiB, long freeGiB, long expectedMinHoleKiB) {
        assertThat(QemuImg.minHoleBytes(dataGiB << 30, diskGiB << 30, freeGiB << 30))
                .isEqualTo(expectedMinHoleKiB << 10);
    }
}
