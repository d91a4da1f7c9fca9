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
 * Every named situation goes as its log says. A log that is missing is written; look at it before
 * you keep it.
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
        assertThat(log).isEqualTo(Files.readString(expectedLogFile));
        // What a situation takes away on purpose it names, and no other breaks a law.
        boolean disablesRule = Files.readString(scenario.resolve("steps")).contains("off ");
        assertThat(log.contains("BROKEN") && !disablesRule).isFalse();
        assertThat(Files.readString(scenario.resolve("README.md"))).startsWith("# ");
    }

    /** So switching off one of the two breaks no law. */
    @ParameterizedTest
    @ValueSource(strings = {"off leash\n", "off gate\n"})
    void eitherWatchdogOrPacketFilterPreventsViolation(String disablingLine) throws IOException {
        var steps = Files.readString(SCENARIOS_DIRECTORY.resolve("without-the-leash-and-the-gate/steps"));
        assertThat(Scenario.run(steps)).contains("BROKEN");
        assertThat(steps).contains(disablingLine);
        assertThat(Scenario.run(steps.replace(disablingLine, ""))).contains("every law held");
    }

    @Test
    void findsAtLeastFortyScenarios() throws IOException {
        assertThat(scenarios()).hasSizeGreaterThanOrEqualTo(40);
    }
}
