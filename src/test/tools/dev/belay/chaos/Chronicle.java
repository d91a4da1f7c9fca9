package dev.belay.chaos;

import dev.belay.judge.Judge.Verdict;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Tells why a promise was broken, for people: one file with all that happened in its order, what
 * was done to the cluster, what it said of its VMs, what clients lost, and what each node logged.
 */
final class Chronicle {
    static final String FILE = "chronicle";
    private static final String LOG = ".log";
    private static final DateTimeFormatter SHOWN =
            DateTimeFormatter.ofPattern("HH:mm:ss.SSS").withZone(ZoneId.systemDefault());

    /** A line of a stack trace begins so. They are left out, as the node's own log has them. */
    private static final String STACK = "\tat ";

    private static final Pattern CLOCK = Pattern.compile("kind=clock-(ahead|behind) on=(\\S+)");

    /** Lines of the history with these words are told as they stand. */
    private static final Set<String> TOLD =
            Set.of("begin", "on", "off", "refused", "stuck", "lost");

    private record Entry(Instant at, String who, String what) {}

    /** A span in which a node's clock was wrong. */
    private record Shift(String node, Duration ahead, Instant from, Instant to) {}

    private final List<Entry> entries = new ArrayList<>();
    private final Map<String, String> said = new HashMap<>();
    private final Map<String, Shift> shifts = new HashMap<>();

    /**
     * When the run began, on the history's clock; {@link #wall} is what the wall clock showed then.
     */
    private long began;

    private Instant wall = Instant.EPOCH;

    private Chronicle() {}

    static void write(Path folder, Verdict verdict) throws IOException {
        var chronicle = new Chronicle();
        try (var lines = Files.lines(folder.resolve(ChaosRun.HISTORY))) {
            lines.forEach(chronicle::take);
        }
        verdict.violations()
                .forEach(broken ->
                        chronicle.entries.add(
                                new Entry(
                                        chronicle.wall(broken.at()),
                                        "CHECKER",
                                        "BROKEN: %s: %s: %s"
                                                .formatted(
                                                        broken.rule(),
                                                        broken.vm(),
                                                        broken.what()))));
        try (var files = Files.list(folder)) {
            for (var log : files.filter(file -> file.toString().endsWith(LOG)).toList()) {
                chronicle.takeLog(log);
            }
        }
        chronicle.entries.sort(Comparator.comparing(Entry::at));
        try (Stream<String> lines =
                chronicle.entries.stream()
                        .map(entry ->
                                "%s  %-8s %s"
                                        .formatted(
                                                SHOWN.format(entry.at()),
                                                entry.who(),
                                                entry.what()))) {
            Files.write(folder.resolve(FILE), (Iterable<String>) lines::iterator);
        }
    }

    private Instant wall(long at) {
        return wall.plus(Duration.ofNanos(at - began));
    }

    private void take(String line) {
        var words = line.split(" ", 4);
        if (words.length < 4) {
            return;
        }
        long at = Long.parseLong(words[0]);
        if (words[2].equals("seed")) {
            began = at;
            wall = Instant.parse(words[3].replaceAll(".*wall=", ""));
        } else if (words[2].equals("claim")) {
            // The cluster says this four times a second, and only what is new is told.
            var vm = words[3].replaceAll(".*\\bvm=(\\S+).*", "$1");
            if (!words[3].equals(said.put(vm, words[3]))) {
                entries.add(new Entry(wall(at), "api", words[3]));
            }
        } else if (TOLD.contains(words[2])) {
            noteClock(wall(at), words[2], words[3]);
            entries.add(new Entry(wall(at), words[1], words[2] + " " + words[3]));
        }
    }

    private void noteClock(Instant at, String what, String fields) {
        var id = fields.split(" ", 2)[0];
        var clock = CLOCK.matcher(fields);
        if (what.equals("begin") && clock.find()) {
            var ahead =
                    clock.group(1).equals("ahead") ? LabCluster.JUMP : LabCluster.JUMP.negated();
            shifts.put(id, new Shift(clock.group(2), ahead, at, Instant.MAX));
        } else if (what.equals("off")) {
            shifts.computeIfPresent(
                    id, (_, shift) -> new Shift(shift.node(), shift.ahead(), shift.from(), at));
        }
    }

    /** Takes in a node's log. Lines without a time belong to the one before. */
    private void takeLog(Path log) throws IOException {
        var node = log.getFileName().toString().replace(LOG, "");
        var at = wall;
        try (var lines = Files.lines(log)) {
            for (var line : (Iterable<String>) lines::iterator) {
                if (line.startsWith(STACK)) {
                    continue;
                }
                var words = line.split(" ", 2);
                var time = time(words[0]).map(shown -> right(node, shown));
                at = time.orElse(at);
                entries.add(
                        new Entry(
                                at,
                                node,
                                time.isPresent() && words.length > 1 ? words[1].strip() : line));
            }
        }
    }

    /**
     * The time at the beginning of a line. A container's log has the engine's time, others that of
     * their machine.
     */
    private static Optional<Instant> time(String word) {
        try {
            return word.endsWith("Z")
                    ? Optional.of(Instant.parse(word))
                    : Optional.of(
                            LocalDateTime.parse(word).atZone(ZoneId.systemDefault()).toInstant());
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }

    private Instant right(String node, Instant shown) {
        return shifts.values().stream()
                .filter(shift -> shift.node().equals(node))
                .filter(shift -> !shown.minus(shift.ahead()).isBefore(shift.from()))
                .filter(shift -> !shown.minus(shift.ahead()).isAfter(shift.to()))
                .findFirst()
                .map(shift -> shown.minus(shift.ahead()))
                .orElse(shown);
    }
}
