package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ShutdownLimitTest {
    @ParameterizedTest
    @CsvSource({
        "28min|infinity||30min||30min, 24",
        "infinity|infinity||30min||1h, 26",
        "infinity, 1436",
        "1min 30s|infinity||30min, 0",
        "Failed to connect to bus, 0",
        "'', 0"
    })
    void derivesExtensionFromShortestSystemdTimeout(String systemctlOutput, int extensionMinutes) {
        assertThat(ShutdownLimit.parse(systemctlOutput.replace('|', '\n')).extraTime())
                .hasMinutes(extensionMinutes);
    }

    @Test
    void parsesTimeSpansWithSecondPrecision() {
        var random = new Random(1);
        for (int run = 0; run < 200; run++) {
            var span = Duration.ofSeconds(random.nextInt(240, 86_400));
            var text =
                    "%dh %dmin %ds 5ms"
                            .formatted(span.toHours(), span.toMinutesPart(), span.toSecondsPart());

            assertThat(ShutdownLimit.parse(text).extraTime()).isEqualTo(span.minusMinutes(4));
        }
    }
}
