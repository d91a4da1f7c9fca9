package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Docker Compose, for Belay's compose file.
 *
 * @param program the words that begin its commands
 */
record Compose(List<String> program) {
    static final String FILE =
            Path.of(System.getProperty("belay.root", "."), "deployment/docker/compose.yaml")
                    .toString();

    /** This is more than the compose file allows a server for its goodbye. */
    static final Duration LONGEST = Duration.ofMinutes(5);

    /** Some systems have it as a part of Docker, others as a program of its own. */
    static Compose find() {
        return firstOf(List.of(List.of("docker", "compose"), List.of("docker-compose")));
    }

    /**
     * @throws LabException if none of these programs runs, or is new enough
     */
    static Compose firstOf(List<List<String>> programs) {
        return programs.stream()
                .map(Compose::new)
                .filter(Compose::isThere)
                .findFirst()
                .orElseThrow(() ->
                        new LabException("Docker Compose 2 is not installed. See docs/docker.md"));
    }

    private boolean isThere() {
        try {
            // Version 1 cannot read the file.
            return !call(List.of("version", "--short")).startsWith("1.");
        } catch (LabException e) {
            return false;
        }
    }

    void run(String... words) {
        // The project has volumes of its own: those of a cluster that is down are somebody's.
        var all = new ArrayList<>(List.of("--project-name", "belay-chaos", "--file", FILE));
        all.addAll(List.of(words));
        call(all);
    }

    private String call(List<String> words) {
        var command = new ArrayList<>(program);
        command.addAll(words);
        return Reach.run(command, "", LONGEST);
    }
}
