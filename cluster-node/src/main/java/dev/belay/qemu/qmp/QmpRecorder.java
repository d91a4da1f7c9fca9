package dev.belay.qemu.qmp;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Sees every line of a QMP dialogue, to record it. */
public interface QmpRecorder {
    QmpRecorder NONE = (_, _) -> {};

    /** Environment variable that names a folder: every dialogue is then recorded there. */
    String DIRECTORY_VARIABLE = "BELAY_QMP_RECORD";

    /**
     * @param sent by us, not by the server
     */
    void recordLine(boolean sent, String json);

    /** Appends to a file that tests replay: {@code {"sent":…}} or {@code {"received":…}} a line. */
    static QmpRecorder toFile(Path file) {
        return (sent, json) -> {
            try {
                Files.writeString(
                        file,
                        "{\"" + (sent ? "sent" : "received") + "\":" + json.strip() + "}\n",
                        StandardOpenOption.CREATE,
                        StandardOpenOption.APPEND);
            } catch (IOException e) {
                throw new UncheckedIOException("Could not record the QMP session", e);
            }
        };
    }

    /** Records into the folder that the environment names; nowhere when it names none. */
    static QmpRecorder fromEnvironment(String name) {
        var directory = System.getenv(DIRECTORY_VARIABLE);
        return directory == null ? NONE : toFile(Path.of(directory, name + ".jsonl"));
    }
}
