package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs each scenario, a scripted sequence of failures in a simulated cluster, and compares the
 * output with its {@code expected.log}. A missing log is generated, and must be reviewed before it
 * is committed.
 */
class ScenariosTest {
    private static final Path SCENARIOS_DIRECTORY = Path.of("scenarios");

    static List<Path> scenarios() throws IOException {
        try (var directories = Files.list(SCENARIOS_DIRECTORY)) {
            return directories.filter(Files::isDirectory).sorted().toList();
        }
    }

    @ParameterizedTest
    @MethodSource("scenarios")
    void producesExpectedLog(Path scenario) throws IOException {
        var log = Scenario.run(Files.readString(scenario.resolve("steps")));
        var expectedLogFile = scenario.resolve("expected.log");
        if (!Files.exists(expectedLogFile)) {
            Files.writeString(expectedLogFile, log);
        }
        assertThat(log).as("%s", scenario).doesNotContain("MISSED ITS CASE");
        assertThat(log).isEqualTo(Files.readString(expectedLogFile));
        // "BROKEN" marks a violated invariant, which is allowed only if the scenario disables a
        // safeguard.
        boolean disablesSafeguard =
                Files.readString(scenario.resolve("steps"))
                        .lines()
                        .anyMatch(line -> line.startsWith("off "));
        assertThat(log.contains("BROKEN") && !disablesSafeguard).isFalse();
        assertThat(Files.readString(scenario.resolve("README.md"))).startsWith("# ");
    }

    /**
     * In scenario files and logs, "leash" is the watchdog, "gate" is the packet filter, and a "law"
     * is an invariant.
     */
    @ParameterizedTest
    @ValueSource(strings = {"off leash\n", "off gate\n"})
    void eitherWatchdogOrPacketFilterPreventsViolation(String disablingLine) throws IOException {
        var steps =
                Files.readString(
                        SCENARIOS_DIRECTORY.resolve("without-the-leash-and-the-gate/steps"));
        assertThat(Scenario.run(steps)).contains("BROKEN");
        assertThat(steps).contains(disablingLine);
        assertThat(Scenario.run(steps.replace(disablingLine, ""))).contains("all invariants held");
    }

    @Test
    void findsAtLeastFortyScenarios() throws IOException {
        assertThat(scenarios()).hasSizeGreaterThanOrEqualTo(40);
    }
}
