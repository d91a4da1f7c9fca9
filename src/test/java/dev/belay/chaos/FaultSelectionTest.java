package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the {@code --only} option of {@code belay chaos}. */
class FaultSelectionTest {
    private static final List<FaultKind> SUPPORTED =
            List.of(FaultKind.POWER_LOSS, FaultKind.PARTITION, FaultKind.CPU_LOAD);

    private static List<FaultKind> select(String... labels) {
        return new ChaosRun.Plan(1, Duration.ofMinutes(1), Path.of("none"), List.of(labels))
                .selectFaults(SUPPORTED);
    }

    @Test
    void selectsNamedFaultsOrAllByDefault() {
        assertThat(select()).isEqualTo(SUPPORTED);
        assertThat(select("load", "power"))
                .containsExactly(FaultKind.POWER_LOSS, FaultKind.CPU_LOAD);
    }

    /** The error lists the valid labels. The label of a partition is "cut". */
    @Test
    void rejectsListWithUnknownFault() {
        assertThatThrownBy(() -> select("power", "laod"))
                .isInstanceOf(LabException.class)
                .hasMessageContainingAll("laod", "power, cut, load");
    }
}
