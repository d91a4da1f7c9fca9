package dev.belay.qemu.qmp;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;

/** Records every line of a QMP session. */
public interface QmpRecorder {
    QmpRecorder NONE = (_, _) -> {};

    /** If this environment variable is set to a directory, all sessions are recorded there. */
    String DIRECTORY_VARIABLE = "BELAY_QMP_RECORD";

    void recordLine(boolean isSent, String json);

    /**
     * Returns a recorder that appends one {@code {"sent":…}} or {@code {"received":…}} object per
     * line to the file, with its time in {@code at}. Tests can replay such a file.
     */
    static QmpRecorder toFile(Path file) {
        return (isSent, json) -> {
            try {
                Files.writeString(
                        file,
                        "{\"at\":\"%s\",\"%s\":%s}\n"
                                .formatted(
                                        Instant.now(), isSent ? "sent" : "received", json.strip()),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.APPEND);
            } catch (IOException e) {
                throw new UncheckedIOException("Could not record the QMP session", e);
            }
        };
    }

    /**
     * Returns a recorder for the directory in {@link #DIRECTORY_VARIABLE}, or {@link #NONE} if the
     * variable is unset.
     */
    static QmpRecorder fromEnvironment(String sessionName) {
        var directory = System.getenv(DIRECTORY_VARIABLE);
        return directory == null ? NONE : toFile(Path.of(directory, sessionName + ".jsonl"));
    }
}
