package dev.belay.judge;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * What a run tried, and what it cost the clients.
 *
 * @param silences by level: how long clients had to wait during each fault, in ms, the shortest
 *     first
 */
record Report(Matrix tried, Map<String, List<Long>> silences, Duration length) {
    /** A run of this length has had the time for everything. */
    private static final Duration LONG = Duration.ofHours(1);

    /** What a fault does shows within this time after it was mended. */
    private static final long AFTERMATH = Duration.ofSeconds(10).toNanos();

    static Report of(History history) {
        Map<String, List<Long>> silences = new TreeMap<>();
        for (var vm : history.vms()) {
            var level = level(history, vm);
            var answers = answers(history, vm);
            for (var fault : history.faults()) {
                if (fault.to() != Fault.NEVER && !fault.of().contains(vm)) {
                    silences.computeIfAbsent(level, _ -> new ArrayList<>())
                            .add(longest(answers, fault.from(), fault.to() + AFTERMATH));
                }
            }
        }
        silences.values().forEach(all -> all.sort(Long::compare));
        return new Report(
                Matrix.of(history),
                silences,
                Duration.ofNanos(Math.max(0, history.end() - history.begin())));
    }

    private static String level(History history, String vm) {
        return history.lastClaim(vm, Long.MAX_VALUE).map(Claim::level).orElse("?");
    }

    /** The times of all answers to clients outside. */
    private static long[] answers(History history, String vm) {
        return history.questions().stream()
                .filter(question -> question.vm().equals(vm))
                .filter(question -> question.from().equals(Question.OUTSIDE))
                .flatMap(question -> question.answer().stream())
                .mapToLong(Question.Answer::at)
                .sorted()
                .toArray();
    }

    private static long longest(long[] answers, long from, long to) {
        int next = Arrays.binarySearch(answers, from);
        long last = from;
        long most = 0;
        for (int k = next < 0 ? -next - 1 : next; k < answers.length && answers[k] < to; k++) {
            most = Math.max(most, answers[k] - last);
            last = answers[k];
        }
        return Math.max(most, to - last) / 1_000_000;
    }

    /** What a long run left out, though it had the time for everything. */
    List<String> missing() {
        return length.compareTo(LONG) >= 0 ? tried.missing() : List.of();
    }

    List<String> lines() {
        var lines = new ArrayList<>(tried.lines());
        lines.add("%-18s%12s%12s%12s".formatted("downtime, s", "median", "99 %", "longest"));
        silences.forEach((level, all) ->
                lines.add(
                        "%-18s%12s%12s%12s"
                                .formatted(
                                        level.toLowerCase(Locale.ROOT),
                                        seconds(all, 0.5),
                                        seconds(all, 0.99),
                                        seconds(all, 1))));
        return lines;
    }

    private static String seconds(List<Long> sorted, double part) {
        int index = (int) Math.ceil(part * sorted.size()) - 1;
        return "%.2f".formatted(sorted.get(Math.max(0, index)) / 1e3);
    }
}
