package dev.belay.lab;

import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Optional;

/** Saves the logs of a lab, whose own files are deleted when it goes down. */
final class LabLogs {
    private static final String DIRECTORY_VARIABLE = "BELAY_LAB_LOGS";
    private static final DateTimeFormatter TIME_FORMAT = DateTimeFormatter.ofPattern("HHmmss");

    /** This stays out of the nodes' data and disks, which a test may have frozen. */
    private static final String COPY_SCRIPT =
            """
            mkdir -p "$1" && cd "$0" &&
            find */node.log */belay.conf */run -xdev -type f \\( -name '*.log*' -o -name '*.conf' \\) -exec cp --parents -t "$1" {} +
            """;

    private LabLogs() {}

    /** Returns the copy, or nothing if the variable names no directory for it. */
    static Optional<Path> save(LabHandle lab, String label) {
        var directory = System.getenv(DIRECTORY_VARIABLE);
        if (directory == null || directory.isBlank()) {
            return Optional.empty();
        }
        var time = TIME_FORMAT.format(LocalTime.now(ZoneId.systemDefault()));
        var target =
                Path.of(directory, String.join("-", time, lab.name(), label)).toAbsolutePath();
        try {
            Shell.run("sh", "-c", COPY_SCRIPT, lab.directory().toString(), target.toString());
        } catch (LabException e) {
            // Files come and go while nodes run. The others are copied, and the lab must go down.
            lab.progress().report("some logs could not be saved: " + e.getMessage());
        }
        return Optional.of(target);
    }
}
