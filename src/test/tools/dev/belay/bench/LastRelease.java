package dev.belay.bench;

import dev.belay.lab.LabOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** The build of the last release, which the launcher prepares for {@code --baseline}. */
final class LastRelease {
    private LastRelease() {}

    static Path checkout() {
        return Path.of(Objects.requireNonNull(System.getenv("BELAY_RELEASE")));
    }

    /** Runs the lab's nodes from another checkout, with its own Java settings and watchdog. */
    static LabOptions withNodesFrom(Path checkout, LabOptions options) {
        return options.withNodeCommand(
                List.of(
                        "env",
                        "-u",
                        "BELAY_LEASH",
                        checkout.resolve("belay").toString(),
                        "node",
                        "--config"));
    }
}
