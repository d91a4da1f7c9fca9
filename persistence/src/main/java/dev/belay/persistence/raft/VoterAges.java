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
    private boolean isRead;

    VoterAges(Path file) {
        this.file = file;
    }

    /** A voter's age; 0 where none was noted, as in a folder of an earlier version. */
    synchronized long of(String voter) throws IOException {
        return read().getOrDefault(voter, 0L);
    }

    /** Notes that a voter is at least that old. It is on the disk when this returns. */
    synchronized void note(String voter, long age) throws IOException {
        if (age <= of(voter)) {
            return;
        }
        var next = new TreeMap<>(ages);
        next.put(voter, age);
        DurableFile.write(
                file,
                next.entrySet().stream()
                        .map(known -> known.getKey() + " " + known.getValue() + "\n")
                        .collect(joining()));
        ages.put(voter, age);
    }

    private Map<String, Long> read() throws IOException {
        if (!isRead && Files.exists(file)) {
            for (var line : Files.readAllLines(file)) {
                read(line);
            }
        }
        isRead = true;
        return ages;
    }

    private void read(String line) throws IOException {
        int blank = line.lastIndexOf(' ');
        try {
            ages.put(line.substring(0, blank), Long.parseLong(line.substring(blank + 1)));
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            throw new IOException(
                    "Invalid line in %s: '%s' (expected a voter and its age counter)"
                            .formatted(file, line),
                    e);
        }
    }
}
