package dev.belay.persistence.raft;

import static java.util.stream.Collectors.joining;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;

/**
 * How old each voter is, in steps that it counts itself while it takes part. A voter notes its own
 * age on its disk before it tells the others, who note it, too. So one that is younger than another
 * remembers it has lost what it stored since.
 */
final class VoterAges {
    private final Path file;
    private final Map<String, Long> ages = new TreeMap<>();
    private boolean isLoaded;

    VoterAges(Path file) {
        this.file = file;
    }

    /** A voter's age; 0 where none was noted, as in a folder of an earlier version. */
    synchronized long get(String voter) throws IOException {
        return load().getOrDefault(voter, 0L);
    }

    /** Notes that a voter is at least that old. It is on the disk when this returns. */
    synchronized void advanceTo(String voter, long age) throws IOException {
        if (age <= get(voter)) {
            return;
        }
        var updatedAges = new TreeMap<>(ages);
        updatedAges.put(voter, age);
        DurableFile.write(
                file,
                updatedAges.entrySet().stream()
                        .map(entry -> entry.getKey() + " " + entry.getValue() + "\n")
                        .collect(joining()));
        ages.put(voter, age);
    }

    private Map<String, Long> load() throws IOException {
        if (!isLoaded && Files.exists(file)) {
            for (var line : Files.readAllLines(file)) {
                parseLine(line);
            }
        }
        isLoaded = true;
        return ages;
    }

    private void parseLine(String line) throws IOException {
        int separatorIndex = line.lastIndexOf(' ');
        try {
            ages.put(line.substring(0, separatorIndex), Long.parseLong(line.substring(separatorIndex + 1)));
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            throw new IOException(
                    "Invalid line in %s: '%s' (expected a voter and its age counter)"
                            .formatted(file, line),
                    e);
        }
    }
}
