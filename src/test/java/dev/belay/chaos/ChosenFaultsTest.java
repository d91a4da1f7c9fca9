package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** What {@code --only} makes of the faults that a cluster can have. */
class ChosenFaultsTest {
    private static final List<FaultKind> POSSIBLE =
            List.of(FaultKind.POWER, FaultKind.CUT, FaultKind.LOAD);

    private static List<FaultKind> chosen(String... words) {
        return new ChaosRun.Plan(1, Duration.ofMinutes(1), Path.of("none"), List.of(words))
                .of(POSSIBLE);
    }

    @Test
    void withoutAWordAllAreMadeAndElseOnlyTheNamedOnes() {
        assertThat(chosen()).isEqualTo(POSSIBLE);
        assertThat(chosen("load", "power")).containsExactly(FaultKind.POWER, FaultKind.LOAD);
    }

    @Test
    void aMistypedWordIsRefusedBesideARightOne() {
        assertThatThrownBy(() -> chosen("power", "laod"))
                .isInstanceOf(LabException.class)
                .hasMessageContainingAll("laod", "power, cut, load");
    }
}
