package dev.belay.decision;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class QemuVersionsTest {
    @Test
    void versionsAreComparedNumerically() {
        var random = new Random(1);
        for (int round = 0; round < 1000; round++) {
            int left = 200 + random.nextInt(2000);
            int right = left + random.nextInt(-200, 200);
            assertThat(QemuVersions.isNewer(version(left), version(right))).isEqualTo(left > right);
            assertThat(QemuVersions.isSameMinorVersion(version(left), version(right)))
                    .isEqualTo(left / 12 == right / 12);
        }
    }

    @Test
    void malformedVersionIsNeitherNewerNorOlder() {
        for (var text : List.of("", "12", "12..1", "../x", "99999999999.0.0")) {
            assertThat(QemuVersions.isNewer(text, "11.1.0")).isFalse();
            assertThat(QemuVersions.isNewer("11.1.0", text)).isFalse();
        }
    }

    /**
     * Formats the ordinal as three base-12 digits, so a higher ordinal is a newer version. Versions
     * of the same series differ only in the last digit.
     */
    private static String version(int ordinal) {
        return "%d.%d.%d".formatted(ordinal / 144, ordinal / 12 % 12, ordinal % 12);
    }
}
