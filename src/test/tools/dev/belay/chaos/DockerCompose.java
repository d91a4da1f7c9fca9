package dev.belay.chaos;

import dev.belay.lab.LabException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs Docker Compose with Belay's compose file. */
record DockerCompose(List<String> commandPrefix) {
    static final String COMPOSE_FILE =
            Path.of(System.getProperty("belay.root", "."), "deployment/docker/compose.yaml")
                    .toString();

    /**
     * Exceeds the {@code stop_grace_period} in the compose file, so that stopping a server does not
     * time out.
     */
    static final Duration TIMEOUT = Duration.ofMinutes(5);

    /** Finds Compose, which is either a Docker plugin or a standalone program. */
    static DockerCompose find() {
        return firstAvailable(List.of(List.of("docker", "compose"), List.of("docker-compose")));
    }

    /**
     * Returns the first candidate command that works.
     *
     * @throws LabException if no candidate is Compose version 2 or later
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
            // Compose version 1 cannot read the compose file.
            return !execute(List.of("version", "--short")).startsWith("1.");
        } catch (LabException e) {
            return false;
        }
    }

    void run(String... args) {
        // Use a separate project name, so that cleanup cannot delete the volumes of the user's own
        // cluster.
        var allArgs =
                new ArrayList<>(List.of("--project-name", "belay-chaos", "--file", COMPOSE_FILE));
        allArgs.addAll(List.of(args));
        execute(allArgs);
    }

    private String execute(List<String> args) {
        var command = new ArrayList<>(commandPrefix);
        command.addAll(args);
        return RemoteShell.runLocally(command, "", TIMEOUT);
    }
}
