package dev.belay.chaos;

import dev.belay.judge.HistoryChecker.Verdict;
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
 * Writes a timeline for diagnosing a failed chaos run. It merges the injected faults, VM status
 * changes, lost connections, violations and node logs into one file.
 */
final class FailureTimeline {
    static final String FILE_NAME = "chronicle";
    private static final String LOG_SUFFIX = ".log";
    private static final DateTimeFormatter TIME_FORMAT =
            DateTimeFormatter.ofPattern("HH:mm:ss.SSS").withZone(ZoneId.systemDefault());

    private static final String STACK_FRAME_PREFIX = "\tat ";

    private static final Pattern CLOCK_FAULT =
            Pattern.compile("kind=clock-(ahead|behind) on=(\\S+)");

    /**
     * The events that are copied unchanged from the run's history file. Each fault records "begin",
     * then "on" (injected) or "refused", and finally "off" (undone) or "stuck". "lost" is a lost
     * client connection.
     */
    private static final Set<String> VERBATIM_EVENTS =
            Set.of("begin", "on", "off", "refused", "stuck", "lost");

    private record Entry(Instant at, String source, String text) {}

    /** A period in which a node's clock was shifted. */
    private record ClockShift(String node, Duration offset, Instant from, Instant to) {}

    private final List<Entry> entries = new ArrayList<>();
    private final Map<String, String> lastStatusByVm = new HashMap<>();
    private final Map<String, ClockShift> clockShiftsByFaultId = new HashMap<>();

    /** The start of the run in {@code System.nanoTime()} units, which the history file uses. */
    private long startNanos;

    private Instant startTime = Instant.EPOCH;

    private FailureTimeline() {}

    static void write(Path directory, Verdict verdict) throws IOException {
        var timeline = new FailureTimeline();
        try (var lines = Files.lines(directory.resolve(ChaosRun.HISTORY_FILE))) {
            lines.forEach(timeline::addHistoryLine);
        }
        verdict.violations()
                .forEach(violation ->
                        timeline.entries.add(
                                new Entry(
                                        timeline.toWallTime(violation.at()),
                                        "CHECKER",
                                        "BROKEN: %s: %s: %s"
                                                .formatted(
                                                        violation.rule(),
                                                        violation.vm(),
                                                        violation.description()))));
        try (var files = Files.list(directory)) {
            for (var log : files.filter(file -> file.toString().endsWith(LOG_SUFFIX)).toList()) {
                timeline.addNodeLog(log);
            }
        }
        timeline.entries.sort(Comparator.comparing(Entry::at));
        try (Stream<String> lines =
                timeline.entries.stream()
                        .map(entry ->
                                "%s  %-8s %s"
                                        .formatted(
                                                TIME_FORMAT.format(entry.at()),
                                                entry.source(),
                                                entry.text()))) {
            Files.write(directory.resolve(FILE_NAME), (Iterable<String>) lines::iterator);
        }
    }

    private Instant toWallTime(long nanos) {
        return startTime.plus(Duration.ofNanos(nanos - startNanos));
    }

    /**
     * Adds a line of the form {@code <nanos> <source> <event> <fields>}. The "seed" event starts
     * the run and includes the wall-clock time.
     */
    private void addHistoryLine(String line) {
        var tokens = line.split(" ", 4);
        if (tokens.length < 4) {
            return;
        }
        long nanos = Long.parseLong(tokens[0]);
        if (tokens[2].equals("seed")) {
            startNanos = nanos;
            startTime = Instant.parse(tokens[3].replaceAll(".*wall=", ""));
        } else if (tokens[2].equals("claim")) {
            // A "claim" event is a VM's status as reported by the API. It is recorded four times a
            // second, so include only changes.
            var vm = tokens[3].replaceAll(".*\\bvm=(\\S+).*", "$1");
            if (!tokens[3].equals(lastStatusByVm.put(vm, tokens[3]))) {
                entries.add(new Entry(toWallTime(nanos), "api", tokens[3]));
            }
        } else if (VERBATIM_EVENTS.contains(tokens[2])) {
            trackClockShift(toWallTime(nanos), tokens[2], tokens[3]);
            entries.add(new Entry(toWallTime(nanos), tokens[1], tokens[2] + " " + tokens[3]));
        }
    }

    private void trackClockShift(Instant at, String event, String fields) {
        var faultId = fields.split(" ", 2)[0];
        var matcher = CLOCK_FAULT.matcher(fields);
        if (event.equals("begin") && matcher.find()) {
            var offset =
                    matcher.group(1).equals("ahead")
                            ? LabCluster.CLOCK_JUMP
                            : LabCluster.CLOCK_JUMP.negated();
            clockShiftsByFaultId.put(
                    faultId, new ClockShift(matcher.group(2), offset, at, Instant.MAX));
        } else if (event.equals("off")) {
            clockShiftsByFaultId.computeIfPresent(
                    faultId,
                    (_, shift) -> new ClockShift(shift.node(), shift.offset(), shift.from(), at));
        }
    }

    /** Adds a node's log. A line without a timestamp gets the timestamp of the previous line. */
    private void addNodeLog(Path log) throws IOException {
        var node = log.getFileName().toString().replace(LOG_SUFFIX, "");
        var latestTime = startTime;
        try (var lines = Files.lines(log)) {
            for (var line : (Iterable<String>) lines::iterator) {
                if (line.startsWith(STACK_FRAME_PREFIX)) {
                    continue;
                }
                var tokens = line.split(" ", 2);
                var lineTime =
                        parseTime(tokens[0]).map(loggedTime -> undoClockShift(node, loggedTime));
                latestTime = lineTime.orElse(latestTime);
                entries.add(
                        new Entry(
                                latestTime,
                                node,
                                lineTime.isPresent() && tokens.length > 1
                                        ? tokens[1].strip()
                                        : line));
            }
        }
    }

    /** Parses a timestamp, which is in UTC in container logs and in local time otherwise. */
    private static Optional<Instant> parseTime(String token) {
        try {
            return token.endsWith("Z")
                    ? Optional.of(Instant.parse(token))
                    : Optional.of(
                            LocalDateTime.parse(token).atZone(ZoneId.systemDefault()).toInstant());
        } catch (DateTimeParseException e) {
            return Optional.empty();
        }
    }

    private Instant undoClockShift(String node, Instant loggedTime) {
        return clockShiftsByFaultId.values().stream()
                .filter(shift -> shift.node().equals(node))
                .filter(shift -> !loggedTime.minus(shift.offset()).isBefore(shift.from()))
                .filter(shift -> !loggedTime.minus(shift.offset()).isAfter(shift.to()))
                .findFirst()
                .map(shift -> loggedTime.minus(shift.offset()))
                .orElse(loggedTime);
    }
}
