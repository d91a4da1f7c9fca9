package dev.belay.persistence.raft.voter;

import static java.util.stream.Collectors.joining;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;

/**
 * Persists each Raft voter's freshness counter, which grows while the voter runs and is used to
 * detect a rollback of its data. Error messages call it the "freshness counter".
 *
 * <p>Each voter periodically increments its own counter, stores it, and then reports it to its
 * peers. Each peer stores a copy. If a copy is higher than the voter's own value, the voter's data
 * has been rolled back.
 */
public final class FreshnessCounters {
    private final Path file;
    private final Map<String, Long> counters = new TreeMap<>();
    private boolean isLoaded;

    public FreshnessCounters(Path file) {
        this.file = file;
    }

    /**
     * Returns a voter's counter, or 0 if none is recorded, as in a directory from an older version.
     */
    public synchronized long get(String voter) throws IOException {
        return load().getOrDefault(voter, 0L);
    }

    /** Durably records a voter's counter if it exceeds the recorded value. */
    synchronized void advanceTo(String voter, long counter) throws IOException {
        if (counter <= get(voter)) {
            return;
        }
        var updatedCounters = new TreeMap<>(counters);
        updatedCounters.put(voter, counter);
        DurableFile.write(
                file,
                updatedCounters.entrySet().stream()
                        .map(entry -> entry.getKey() + " " + entry.getValue() + "\n")
                        .collect(joining()));
        counters.put(voter, counter);
    }

    private Map<String, Long> load() throws IOException {
        if (!isLoaded && Files.exists(file)) {
            for (var line : Files.readAllLines(file)) {
                loadLine(line);
            }
        }
        isLoaded = true;
        return counters;
    }

    private void loadLine(String line) throws IOException {
        int separatorIndex = line.lastIndexOf(' ');
        try {
            counters.put(
                    line.substring(0, separatorIndex),
                    Long.parseLong(line.substring(separatorIndex + 1)));
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            throw new IOException(
                    "Invalid line in %s: '%s' (expected a voter and its freshness counter)"
                            .formatted(file, line),
                    e);
        }
    }
}
