package dev.belay.persistence.raft.store;

import dev.belay.os.DurableFile;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The latest damage that a node found in the cluster log. It is kept in a file, so that a restart
 * does not hide it. All methods block.
 */
public record DamageNotice(Path file) {
    private static final Logger LOG = LoggerFactory.getLogger(DamageNotice.class);
    private static final Duration DISPLAY_TIME = Duration.ofDays(1);
    private static final int MAX_FINDINGS = 8;

    /**
     * A failing drive may refuse the report of its own damage, and a corrected clock must not end
     * it. Guarded by the class.
     */
    private static final Map<Path, List<Finding>> IN_MEMORY = new HashMap<>();

    private record Finding(Instant at, String description, Optional<TimeMark> reportedAt) {
        static Stream<Finding> parse(String line) {
            var parts = line.split(" ", 2);
            try {
                return Stream.of(
                        new Finding(
                                Instant.parse(parts[0]),
                                parts[parts.length - 1],
                                Optional.empty()));
            } catch (DateTimeParseException _) {
                return Stream.empty();
            }
        }

        boolean isRecent() {
            var age = Duration.between(at, Instant.now()).abs();
            return reportedAt
                    .map(mark -> !mark.isOlderThan(DISPLAY_TIME))
                    .orElse(age.compareTo(DISPLAY_TIME) < 0);
        }
    }

    public static DamageNotice in(Path journalDirectory) {
        return new DamageNotice(
                journalDirectory.toAbsolutePath().normalize().resolve("last-damage"));
    }

    public void report(String description) {
        add(description, true, Instant.now());
    }

    /** Reports a loss that cannot be repaired, and that each start therefore finds again. */
    public void reportOnce(String description) {
        add(description, false, Instant.now());
    }

    /** Returns the descriptions that are less than a day old, newest first. */
    public Optional<String> recent() {
        return findings().stream()
                .filter(Finding::isRecent)
                .map(Finding::description)
                .reduce((newer, older) -> newer + " " + older);
    }

    void add(String description, boolean mayRecur, Instant now) {
        var added =
                new Finding(now, description.replaceAll("\\R", " "), Optional.of(TimeMark.now()));
        synchronized (DamageNotice.class) {
            var known =
                    findings().stream()
                            .collect(
                                    Collectors.partitioningBy(finding ->
                                            finding.description().equals(added.description())));
            if (known.getOrDefault(true, List.of()).stream()
                    .noneMatch(finding -> finding.isRecent() || !mayRecur)) {
                LOG.warn("Cluster log: {}", description);
                save(
                        Stream.concat(
                                        Stream.of(added),
                                        known.getOrDefault(false, List.of()).stream())
                                .limit(MAX_FINDINGS)
                                .toList());
            }
        }
    }

    private void save(List<Finding> findings) {
        IN_MEMORY.put(file, findings);
        try {
            DurableFile.write(
                    file,
                    findings.stream()
                            .map(finding -> finding.at() + " " + finding.description())
                            .collect(Collectors.joining("\n")));
        } catch (IOException e) {
            LOG.warn("Cannot write {}: {}", file, e.toString());
        }
    }

    private List<Finding> findings() {
        synchronized (DamageNotice.class) {
            return Optional.ofNullable(IN_MEMORY.get(file)).orElseGet(this::read);
        }
    }

    private List<Finding> read() {
        try {
            return Files.readAllLines(file).stream().flatMap(Finding::parse).toList();
        } catch (IOException _) {
            return List.of();
        }
    }
}
