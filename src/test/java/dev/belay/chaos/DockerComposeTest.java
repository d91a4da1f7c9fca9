package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.lab.LabException;
import java.util.List;
import org.junit.jupiter.api.Test;

class DockerComposeTest {
    private static final List<String> MISSING_COMMAND = List.of("belay-no-such-program");
    private static final List<String> FAILING_COMMAND = List.of("false");
    private static final List<String> COMPOSE_V2 = List.of("sh", "-c", "echo 2.26.1");
    private static final List<String> COMPOSE_V1 = List.of("sh", "-c", "echo 1.29.2");

    @Test
    void picksFirstWorkingCommand() {
        assertThat(
                        DockerCompose.firstAvailable(
                                        List.of(MISSING_COMMAND, FAILING_COMMAND, COMPOSE_V2))
                                .commandPrefix())
                .isEqualTo(COMPOSE_V2);
    }

    @Test
    void pointsToDocsWhenComposeV2IsMissing() {
        assertThatThrownBy(() ->
                        DockerCompose.firstAvailable(
                                List.of(FAILING_COMMAND, MISSING_COMMAND, COMPOSE_V1)))
                .isInstanceOf(LabException.class)
                .hasMessageContainingAll("not installed", "docs/docker.md");
    }
}
