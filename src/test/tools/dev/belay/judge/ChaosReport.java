package dev.belay.judge;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Summarizes the fault coverage and the client downtime of a chaos test run.
 *
 * @param downtimes the sorted downtimes in milliseconds, by protection level. A downtime is the
 *     longest gap between a VM's replies during one fault and the recovery from that fault.
 */
record ChaosReport(
        CoverageMatrix coverage, Map<String, List<Long>> downtimes, Duration runDuration) {
    /**
     * A run of at least this length is checked for coverage: each kind of fault that it attempted
     * must have been tested at each protection level in use.
     */
    private static final Duration FULL_COVERAGE_DURATION = Duration.ofHours(1);

    /** After a fault is repaired, downtime is still attributed to it for this long. */
    private static final long RECOVERY_WINDOW_NANOS = Duration.ofSeconds(10).toNanos();

    /**
     * Builds the report. No downtime is recorded for a fault that was never repaired, or for a VM
     * to which the fault was applied directly.
     */
    static ChaosReport of(ChaosHistory history) {
        Map<String, List<Long>> downtimes = new TreeMap<>();
        for (var vm : history.vms()) {
            var level = levelOf(history, vm);
            var replyTimes = sortedExternalReplyTimes(history, vm);
            long clientsStoppedAt = clientsStoppedAt(history, vm);
            for (var fault : history.faults()) {
                if (fault.repairedAt() != RecordedFault.NEVER
                        && !fault.directlyAffectedVms().contains(vm)) {
                    downtimes
                            .computeIfAbsent(level, _ -> new ArrayList<>())
                            .add(
                                    longestGapMillis(
                                            replyTimes,
                                            fault.injectedAt(),
                                            Math.min(
                                                    clientsStoppedAt,
                                                    fault.repairedAt() + RECOVERY_WINDOW_NANOS)));
                }
            }
        }
        downtimes.values().forEach(millis -> millis.sort(Long::compare));
        return new ChaosReport(
                CoverageMatrix.of(history),
                downtimes,
                Duration.ofNanos(Math.max(0, history.endedAt() - history.startedAt())));
    }

    /** Silence after the last request has ended is not downtime. */
    private static long clientsStoppedAt(ChaosHistory history, String vm) {
        return history.requests().stream()
                .filter(request -> request.vm().equals(vm))
                .mapToLong(request ->
                        request.reply()
                                .map(ClientRequest.Reply::at)
                                .or(() ->
                                        request.connectionLoss()
                                                .map(ClientRequest.ConnectionLoss::at))
                                .orElse(request.sentAt()))
                .max()
                .orElse(Long.MAX_VALUE);
    }

    private static String levelOf(ChaosHistory history, String vm) {
        return history.latestSample(vm, Long.MAX_VALUE).map(VmStatusSample::level).orElse("?");
    }

    private static long[] sortedExternalReplyTimes(ChaosHistory history, String vm) {
        return history.requests().stream()
                .filter(request -> request.vm().equals(vm))
                .filter(request -> request.network().equals(ClientRequest.EXTERNAL_NETWORK))
                .flatMap(request -> request.reply().stream())
                .mapToLong(ClientRequest.Reply::at)
                .sorted()
                .toArray();
    }

    private static long longestGapMillis(long[] replyTimes, long from, long to) {
        int searchResult = Arrays.binarySearch(replyTimes, from);
        long previousReplyAt = from;
        long maxGap = 0;
        for (int i = searchResult < 0 ? -searchResult - 1 : searchResult;
                i < replyTimes.length && replyTimes[i] < to;
                i++) {
            maxGap = Math.max(maxGap, replyTimes[i] - previousReplyAt);
            previousReplyAt = replyTimes[i];
        }
        return Math.max(maxGap, to - previousReplyAt) / 1_000_000;
    }

    List<String> missingCoverage() {
        return runDuration.compareTo(FULL_COVERAGE_DURATION) >= 0
                ? coverage.missingCombinations()
                : List.of();
    }

    List<String> lines() {
        var lines = new ArrayList<>(coverage.formatTable());
        lines.add("%-24s%12s%12s%12s".formatted("downtime, s", "median", "99 %", "longest"));
        downtimes.forEach((level, millis) ->
                lines.add(
                        "%-24s%12s%12s%12s"
                                .formatted(
                                        level.toLowerCase(Locale.ROOT),
                                        percentileSeconds(millis, 0.5),
                                        percentileSeconds(millis, 0.99),
                                        percentileSeconds(millis, 1))));
        return lines;
    }

    private static String percentileSeconds(List<Long> sortedMillis, double fraction) {
        int index = (int) Math.ceil(fraction * sortedMillis.size()) - 1;
        return "%.2f".formatted(sortedMillis.get(Math.max(0, index)) / 1e3);
    }
}
