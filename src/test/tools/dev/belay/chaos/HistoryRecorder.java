package dev.belay.chaos;

import dev.belay.judge.HistoryLine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Writes the history of a chaos run. The history lists faults and client observations, with
 * timestamps from a single clock, and is later checked for violations.
 */
final class HistoryRecorder implements AutoCloseable {
    private final Writer out;
    private boolean closed;

    HistoryRecorder(Path file) throws IOException {
        out = Files.newBufferedWriter(file);
    }

    /**
     * Records an event at the current time.
     *
     * @param fields alternating names and values; a field named {@code text} must come last
     */
    void record(String source, String event, Object... fields) {
        record(System.nanoTime(), source, event, fields);
    }

    synchronized void record(long timestampNanos, String source, String event, Object... fields) {
        if (closed) {
            return;
        }
        Map<String, String> fieldsByName = new LinkedHashMap<>();
        for (int i = 0; i < fields.length; i += 2) {
            fieldsByName.put(fields[i].toString(), fields[i + 1].toString());
        }
        try {
            out.write(new HistoryLine(timestampNanos, source, event, fieldsByName).format() + "\n");
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the history", e);
        }
    }

    /** Flushes the recorded events, so that the history can be checked during the run. */
    synchronized void flush() throws IOException {
        out.flush();
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        out.close();
    }
}
