package dev.belay.lab;

import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Optional;

/**
 * Copies the logs of a {@link Lab} to another directory, so that they survive the lab's removal.
 */
final class LabLogs {
    private static final String DIRECTORY_VARIABLE = "BELAY_LAB_LOGS";
    private static final DateTimeFormatter TIME_FORMAT = DateTimeFormatter.ofPattern("HHmmss");

    /**
     * The script skips the nodes' data and disk directories, because a test may have frozen those
     * file systems.
     */
    private static final String COPY_SCRIPT =
            """
            mkdir -p "$1" && cd "$0" &&
            find */node.log */belay.conf */run -xdev -type f \\( -name '*.log*' -o -name '*.conf' \\) -exec cp --parents -t "$1" {} +
            """;

    private LabLogs() {}

    /**
     * Saves the logs under {@code BELAY_LAB_LOGS} and returns their directory. Does nothing if that
     * variable is not set.
     */
    static Optional<Path> save(LabHandle lab, String label) {
        var directory = System.getenv(DIRECTORY_VARIABLE);
        if (directory == null || directory.isBlank()) {
            return Optional.empty();
        }
        var time = TIME_FORMAT.format(LocalTime.now(ZoneId.systemDefault()));
        var target = Path.of(directory, String.join("-", time, lab.name(), label)).toAbsolutePath();
        try {
            Shell.run("sh", "-c", COPY_SCRIPT, lab.directory().toString(), target.toString());
        } catch (LabException e) {
            // The copy fails if a running node deletes a file meanwhile. Continue anyway, so that
            // the lab is still removed.
            lab.progress().report("some logs could not be saved: " + e.getMessage());
        }
        return Optional.of(target);
    }
}
