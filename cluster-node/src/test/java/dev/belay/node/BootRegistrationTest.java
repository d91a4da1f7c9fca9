package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * A starting node registers its boot in the Raft log. If a new Pekko cluster (a generation) then
 * forms and the node does not join it in time, the node must register again.
 */
class BootRegistrationTest {
    /**
     * Generations 2, 3 and 4 form at seconds 100, 110 and 200, and the node joins none of them. The
     * node does not register again for generation 2, because generation 3 forms before the join
     * timeout expires.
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
