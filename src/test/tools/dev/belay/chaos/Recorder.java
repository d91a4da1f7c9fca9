package dev.belay.chaos;

import dev.belay.judge.Line;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/** Writes the history of a run, all of it by one clock. */
final class Recorder implements AutoCloseable {
    private final Writer out;
    private boolean closed;

    Recorder(Path file) throws IOException {
        out = Files.newBufferedWriter(file);
    }

    /**
     * @param fields name, value, name, value …; {@code text} last
     */
    void note(String who, String what, Object... fields) {
        note(System.nanoTime(), who, what, fields);
    }

    synchronized void note(long at, String who, String what, Object... fields) {
        if (closed) {
            return;
        }
        Map<String, String> named = new LinkedHashMap<>();
        for (int k = 0; k < fields.length; k += 2) {
            named.put(fields[k].toString(), fields[k + 1].toString());
        }
        try {
            out.write(new Line(at, who, what, named).written() + "\n");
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
