package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Docker Compose, for Belay's compose file.
 *
 * @param commandPrefix the words that begin its commands
 */
record DockerCompose(List<String> commandPrefix) {
    static final String FILE =
            Path.of(System.getProperty("belay.root", "."), "deployment/docker/compose.yaml")
                    .toString();

    /** This is more than the compose file allows a server for its goodbye. */
    static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** Some systems have it as a part of Docker, others as a program of its own. */
    static DockerCompose find() {
        return firstAvailable(List.of(List.of("docker", "compose"), List.of("docker-compose")));
    }

    /**
     * @throws LabException if none of these programs runs, or is new enough
     */
    static DockerCompose firstAvailable(List<List<String>> candidates) {
        return candidates.stream()
                .map(DockerCompose::new)
                .filter(DockerCompose::isAvailable)
                .findFirst()
                .orElseThrow(() ->
                        new LabException("Docker Compose 2 is not installed. See docs/docker.md"));
    }

    private boolean isAvailable() {
        try {
            // Version 1 cannot read the file.
            return !call(List.of("version", "--short")).startsWith("1.");
        } catch (LabException e) {
            return false;
        }
    }

    void run(String... args) {
        // The project has volumes of its own: those of a cluster that is down are somebody's.
        var allArgs = new ArrayList<>(List.of("--project-name", "belay-chaos", "--file", FILE));
        allArgs.addAll(List.of(args));
        call(allArgs);
    }

    private String call(List<String> args) {
        var command = new ArrayList<>(commandPrefix);
        command.addAll(args);
        return RemoteShell.run(command, "", TIMEOUT);
    }
}
