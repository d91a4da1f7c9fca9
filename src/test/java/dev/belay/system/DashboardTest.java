package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Checks the Grafana dashboard that ships with Belay. */
class DashboardTest {
    /** A query that uses {@code vector()} would return a value even when no data exists. */
    @Test
    void noTileIsGreenWithoutData() throws IOException {
        var panels =
                Mappers.PLAIN
                        .readTree(Path.of("../../deployment/package/belay-dashboard.json").toFile())
                        .path("panels");
        assertThat(
                        panels.valueStream()
                                .filter(panel -> panel.path("type").asString().equals("stat")))
                .isNotEmpty()
                .allSatisfy(tile -> {
                    assertThat(tile.at("/targets/0/expr").asString()).doesNotContain("vector(");
                    assertThat(tile.at("/targets/0/instant").asBoolean())
                            .as("tile shows only the current value")
                            .isTrue();
                    assertThat(tile.at("/fieldConfig/defaults/thresholds/steps/0/color").asString())
                            .isEqualTo("red");
                });
    }
}
