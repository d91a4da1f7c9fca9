package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BootRegistrationTest {
    /**
     * A new Pekko cluster generation forms at seconds 100, 110 and 200, and this node joins none of
     * them.
     */
    @Test
    void registersAgainOncePerGenerationAfterJoinTimeout() {
        var registration = new BootRegistration(1, Duration.ofSeconds(24));
        var generationBySecond = new TreeMap<>(Map.of(0, 1, 100, 2, 110, 3, 200, 4));

        var registrationSeconds =
                IntStream.range(0, 300)
                        .filter(second ->
                                registration.shouldRegisterAgain(
                                        generationBySecond.floorEntry(second).getValue(),
                                        Duration.ofSeconds(second)));

        assertThat(registrationSeconds).containsExactly(134, 224);
    }
}
