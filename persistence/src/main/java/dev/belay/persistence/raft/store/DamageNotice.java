package dev.belay.persistence.raft.store;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last damage that a node found in the cluster log. It is kept in a file, so that a restart
 * does not hide it. All methods block.
 */
public record DamageNotice(Path file) {
    private static final Logger LOG = LoggerFactory.getLogger(DamageNotice.class);
    private static final Duration DISPLAY_TIME = Duration.ofDays(1);

    public static DamageNotice in(Path journalDirectory) {
        return new DamageNotice(journalDirectory.resolve("last-damage"));
    }

    public void report(String description) {
        synchronized (DamageNotice.class) {
            if (recent().equals(Optional.of(description))) {
                return;
            }
            LOG.warn("Cluster log: {}", description);
            try {
                DurableFile.write(file, Instant.now() + " " + description);
            } catch (IOException e) {
                LOG.warn("Cannot write {}: {}", file, e.toString());
            }
        }
    }

    /** Returns the description, if it is less than a day old. */
    public Optional<String> recent() {
        try {
            var parts = Files.readString(file).split(" ", 2);
            var age = Duration.between(Instant.parse(parts[0]), Instant.now()).abs();
            return Optional.of(parts[parts.length - 1])
                    .filter(_ -> age.compareTo(DISPLAY_TIME) < 0);
        } catch (IOException | DateTimeParseException _) {
            return Optional.empty();
        }
    }
}
