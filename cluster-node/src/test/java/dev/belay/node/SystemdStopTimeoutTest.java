package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests parsing of the systemd timeouts that limit how long a node may take to stop. Belay assumes
 * a limit of at least four minutes, and {@code extraTime} is the part beyond that. In the test
 * data, "|" stands for a line break.
 */
class SystemdStopTimeoutTest {
    @ParameterizedTest
    @CsvSource({
        "28min|infinity||30min||30min, 24",
        "infinity|infinity||30min||1h, 26",
        "infinity, 1436",
        "1min 30s|infinity||30min, 0",
        "Failed to connect to bus, 0",
        "'', 0"
    })
    void extraTimeIsShortestSystemdTimeoutMinusFourMinutes(
            String systemctlOutput, int extraMinutes) {
        assertThat(SystemdStopTimeout.parse(systemctlOutput.replace('|', '\n')).extraTime())
                .hasMinutes(extraMinutes);
    }

    @Test
    void parsesTimeSpansWithSecondPrecision() {
        var random = new Random(1);
        for (int run = 0; run < 200; run++) {
            var span = Duration.ofSeconds(random.nextInt(240, 86_400));
            var text =
                    "%dh %dmin %ds 5ms"
                            .formatted(span.toHours(), span.toMinutesPart(), span.toSecondsPart());

            assertThat(SystemdStopTimeout.parse(text).extraTime()).isEqualTo(span.minusMinutes(4));
        }
    }
}
