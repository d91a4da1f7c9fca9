package dev.belay.chaos;

import dev.belay.judge.HistoryLine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/** Writes the history of a run, all of it by one clock. */
final class HistoryRecorder implements AutoCloseable {
    private final Writer out;
    private boolean closed;

    HistoryRecorder(Path file) throws IOException {
        out = Files.newBufferedWriter(file);
    }

    /**
     * @param fields name, value, name, value …; {@code text} last
     */
    void record(String source, String event, Object... fields) {
        record(System.nanoTime(), source, event, fields);
    }

    synchronized void record(long nanos, String source, String event, Object... fields) {
        if (closed) {
            return;
        }
        Map<String, String> fieldsByName = new LinkedHashMap<>();
        for (int i = 0; i < fields.length; i += 2) {
            fieldsByName.put(fields[i].toString(), fields[i + 1].toString());
        }
        try {
            out.write(new HistoryLine(nanos, source, event, fieldsByName).format() + "\n");
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the history", e);
        }
    }

    /** Writes out what has been noted until now, so that it can be judged. */
    synchronized void flush() throws IOException {
        out.flush();
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        out.close();
    }
}
