package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.lab.LabException;
import java.util.List;
import org.junit.jupiter.api.Test;

class ComposeTest {
    private static final List<String> MISSING = List.of("belay-no-such-program");
    private static final List<String> FAILS = List.of("false");
    private static final List<String> WORKS = List.of("sh", "-c", "echo 2.26.1");
    private static final List<String> TOO_OLD = List.of("sh", "-c", "echo 1.29.2");

    @Test
    void theFirstProgramThatRunsIsTaken() {
        assertThat(Compose.firstOf(List.of(MISSING, FAILS, WORKS)).program()).isEqualTo(WORKS);
    }

    @Test
    void whoeverHasNoneIsToldWhereToGetIt() {
        assertThatThrownBy(() -> Compose.firstOf(List.of(FAILS, MISSING, TOO_OLD)))
                .isInstanceOf(LabException.class)
                .hasMessageContainingAll("not installed", "docs/docker.md");
    }
}
