package dev.belay.judge;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What was recorded while faults went on, put together from its lines.
 *
 * @param questions in the order in which they were asked
 * @param disks what was read from each copy of a VM's disk at the end: its lines by number; only
 *     what was read to its end
 * @param calls by VM, the questions who has its address, asked over and over
 * @param had how many lines a VM's disk had before
 * @param blind VMs of which nobody could ask who has their address
 * @param waits spans in which the machine itself stood still
 * @param claims what the cluster said of each VM, in the order of time
 * @param end the time of the last line
 */
record History(
        List<Question> questions,
        List<Fault> faults,
        Map<String, List<Claim>> claims,
        Map<Copy, Map<Long, String>> disks,
        Map<String, List<Call>> calls,
        Map<String, Long> had,
        Set<String> blind,
        List<Span> waits,
        List<Revert> reverts,
        long begin,
        long end) {

    /**
     * A question who has a VM's address.
     *
     * @param answers when each came; if there are several, so many copies are heard
     */
    record Call(long asked, List<Long> answers) {}

    /** A VM's disk, as read on one server. */
    record Copy(String vm, String server) {}

    record Span(long from, long to) {
        long length() {
            return to - from;
        }

        boolean touches(long begin, long end) {
            return from <= end && to >= begin;
        }
    }

    /**
     * Reads a history. What stands behind the last end of a line is left out: a run that was killed
     * wrote it.
     */
    static History read(Path file) throws IOException {
        var reader = new Reader();
        try (var in = Files.newBufferedReader(file)) {
            var line = new StringBuilder();
            for (int next = in.read(); next >= 0; next = in.read()) {
                if (next != '\n') {
                    line.append((char) next);
                } else {
                    reader.take(Line.parse(line.toString()));
                    line.setLength(0);
                }
            }
        }
        return reader.history();
    }

    static History of(Stream<Line> lines) {
        var reader = new Reader();
        lines.forEach(reader::take);
        return reader.history();
    }

    /** What the cluster last said of a VM by then. */
    Optional<Claim> lastClaim(String vm, long at) {
        var claims = claimsOf(vm);
        int low = 0;
        int high = claims.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (claims.get(middle).at() <= at) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low == 0 ? Optional.empty() : Optional.of(claims.get(low - 1));
    }

    /** What the cluster said of this VM, in the order of time. */
    List<Claim> claimsOf(String vm) {
        return claims.getOrDefault(vm, List.of());
    }

    /** For how long the machine stood still around this span, in ns. */
    long stillFor(long from, long to) {
        return waits.stream().filter(wait -> wait.touches(from, to)).mapToLong(Span::length).sum();
    }

    boolean stoodStill(long from, long to) {
        return waits.stream().anyMatch(wait -> wait.touches(from, to));
    }

    List<String> vms() {
        return Stream.concat(questions.stream().map(Question::vm), claims.keySet().stream())
                .distinct()
                .sorted()
                .toList();
    }

    private static final class Reader {
        private final Map<String, Question> questions = new LinkedHashMap<>();
        private final Map<String, Fault> faults = new LinkedHashMap<>();
        private final Map<String, List<Claim>> claims = new LinkedHashMap<>();
        private final Map<Copy, Map<Long, String>> disks = new LinkedHashMap<>();
        private final Map<String, Map<Long, Call>> calls = new LinkedHashMap<>();
        private final Set<Copy> whole = new HashSet<>();
        private final Map<String, Long> had = new HashMap<>();
        private final Set<String> blind = new TreeSet<>();
        private final List<Span> waits = new ArrayList<>();
        private final Map<String, Revert> reverts = new HashMap<>();
        private long begin = Long.MAX_VALUE;
        private long end = Long.MIN_VALUE;

        void take(Line line) {
            begin = Math.min(begin, line.at());
            end = Math.max(end, line.at());
            switch (line.what()) {
                case "ask" -> questions.put(id(line), question(line));
                case "got" -> {
                    var answer = new Question.Answer(line.at(), line.field("text"));
                    questions.compute(id(line), (_, asked) -> asked(line, asked).answered(answer));
                }
                case "lost" -> {
                    var loss = new Question.Loss(line.at(), line.optional("text").orElse(""));
                    questions.compute(id(line), (_, asked) -> asked(line, asked).lost(loss));
                }
                case "begin" ->
                        faults.put(
                                line.field("id"),
                                new Fault(
                                        line.field("kind"),
                                        names(line, "on"),
                                        names(line, "vm"),
                                        line.optional("about")
                                                .or(() -> line.optional("vm"))
                                                .orElse(""),
                                        line.at(),
                                        Fault.NEVER,
                                        false));
                case "off" ->
                        faults.computeIfPresent(
                                line.field("id"), (_, fault) -> fault.mended(line.at()));
                case "refused" ->
                        faults.computeIfPresent(line.field("id"), (_, fault) -> fault.asRefused());
                case "claim" ->
                        claims.computeIfAbsent(line.field("vm"), _ -> new ArrayList<>())
                                .add(
                                        new Claim(
                                                line.at(),
                                                line.field("vm"),
                                                line.field("level"),
                                                line.field("protection"),
                                                line.optional("on").orElse("")));
                case "line" ->
                        disks.computeIfAbsent(copy(line), _ -> new TreeMap<>())
                                .put(line.number("n"), line.field("text"));
                case "file" -> disks.put(copy(line), new TreeMap<>());
                case "whole" -> whole.add(copy(line));
                case "had" -> had.put(line.field("vm"), line.number("lines"));
                case "revert" ->
                        reverts.computeIfAbsent(
                                        line.field("id"),
                                        _ -> new Revert(line.field("vm"), new HashMap<>()))
                                .stages()
                                .put(line.field("stage"), line.at());
                case "blind" -> blind.add(line.field("vm"));
                case "who-has" ->
                        calls.computeIfAbsent(line.field("vm"), _ -> new LinkedHashMap<>())
                                .put(line.number("id"), new Call(line.at(), new ArrayList<>()));
                case "is-at" ->
                        Optional.ofNullable(calls.get(line.field("vm")))
                                .map(all -> all.get(line.number("id")))
                                .ifPresent(call -> call.answers().add(line.at()));
                case "wait" ->
                        waits.add(new Span(line.at() - line.number("ms") * 1_000_000, line.at()));
                default -> {
                    // All else that was noted is for people.
                }
            }
        }

        private static Question asked(Line line, @Nullable Question asked) {
            if (asked == null) {
                throw new IllegalArgumentException(
                        "No matching request before '" + line.written() + "'");
            }
            return asked;
        }

        private static String id(Line line) {
            return line.who() + " " + line.field("id");
        }

        private static Copy copy(Line line) {
            return new Copy(line.field("vm"), line.field("from"));
        }

        private static List<String> names(Line line, String field) {
            return line.optional(field)
                    .map(names -> Arrays.stream(names.split(",")).toList())
                    .orElse(List.of());
        }

        private static Question question(Line line) {
            return new Question(
                    line.field("vm"),
                    line.optional("from").orElse(Question.OUTSIDE),
                    line.who() + " " + line.field("conn"),
                    (int) line.number("port"),
                    line.field("text"),
                    line.at(),
                    Optional.empty(),
                    Optional.empty());
        }

        History history() {
            disks.keySet().retainAll(whole);
            return new History(
                    List.copyOf(questions.values()),
                    List.copyOf(faults.values()),
                    claims,
                    disks,
                    calls.entrySet().stream()
                            .collect(
                                    Collectors.toMap(
                                            Map.Entry::getKey,
                                            entry -> List.copyOf(entry.getValue().values()))),
                    had,
                    blind,
                    List.copyOf(waits),
                    List.copyOf(reverts.values()),
                    begin,
                    end);
        }
    }
}
