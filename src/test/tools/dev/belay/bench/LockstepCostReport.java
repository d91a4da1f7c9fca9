package dev.belay.bench;

import dev.belay.bench.GuestLoadGenerator.ReplyKind;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Formats the results of {@link LockstepCost} as a table or as JSON. Each result is labeled with a
 * protection level: SYSTEM for lockstep, and RESTART for a standalone VM.
 */
record LockstepCostReport(List<Row> rows, int failedMeasurementCount) {
    private static final List<String> HEADER =
            List.of(
                    "OUTPUT",
                    "CHECKPOINTS",
                    "REPLY, MEDIAN",
                    "REPLY, P99",
                    "REPLIES/S",
                    "CHECKPOINTS/S",
                    "PAUSE",
                    "EARLY");

    /** Holds one latency per reply and one throughput per run. */
    record Sample(List<Double> latenciesMillis, List<Double> repliesPerSecond) {
        private Sample merge(Sample other) {
            return new Sample(
                    concat(latenciesMillis, other.latenciesMillis),
                    concat(repliesPerSecond, other.repliesPerSecond));
        }
    }

    /**
     * The results for one checkpoint interval and one kind of reply from the guest. A checkpoint is
     * "early" if it was forced because the primary and the secondary produced different output.
     *
     * @param interval a fixed interval, or "governed" if Belay adjusts the interval automatically
     */
    record Row(
            ReplyKind replyKind,
            String interval,
            Sample standalone,
            Sample lockstep,
            CheckpointTotals checkpoints) {
        private Row merge(Row other) {
            return new Row(
                    replyKind,
                    interval,
                    standalone.merge(other.standalone),
                    lockstep.merge(other.lockstep),
                    checkpoints.plus(other.checkpoints));
        }

        private String replyKindLabel() {
            return replyKind.name().toLowerCase(Locale.ROOT);
        }

        String summary() {
            return String.join("  ", cells());
        }

        private List<String> cells() {
            var standaloneLatency = latencyMetric("RESTART", standalone);
            var lockstepLatency = latencyMetric("SYSTEM", lockstep);
            return List.of(
                    replyKindLabel(),
                    interval.equals("governed")
                            ? "governed, %d ms".formatted(checkpoints.intervalMillis())
                            : interval,
                    formatComparison(standaloneLatency.median(), lockstepLatency.median()) + " ms",
                    standaloneLatency.p99().isPresent() && lockstepLatency.p99().isPresent()
                            ? formatComparison(
                                            standaloneLatency.p99().getAsDouble(),
                                            lockstepLatency.p99().getAsDouble())
                                    + " ms"
                            : "-",
                    formatComparison(
                            Metric.median(standalone.repliesPerSecond()),
                            Metric.median(lockstep.repliesPerSecond())),
                    ColumnFormatter.formatNumber(checkpoints.checkpointsPerSecond()),
                    ColumnFormatter.formatNumber(checkpoints.averagePauseMillis()) + " ms",
                    checkpoints.formatEarlyCount());
        }

        private Metric latencyMetric(String level, Sample sample) {
            return Metric.of(
                    "%s output, checkpoints %s, %s: a reply"
                            .formatted(replyKindLabel(), interval, level),
                    "ms",
                    sample.latenciesMillis());
        }

        private Stream<Metric> metrics() {
            return Stream.of(
                    latencyMetric("RESTART", standalone),
                    latencyMetric("SYSTEM", lockstep),
                    Metric.of(
                            "... RESTART: replies a second",
                            "replies/s",
                            standalone.repliesPerSecond()),
                    Metric.of(
                            "... SYSTEM: replies a second",
                            "replies/s",
                            lockstep.repliesPerSecond()),
                    singleValue(
                            "... checkpoints a second",
                            "checkpoints/s",
                            checkpoints.checkpointsPerSecond()),
                    singleValue(
                            "... their pause, on average", "ms", checkpoints.averagePauseMillis()),
                    singleValue("... of them early", "checkpoints", checkpoints.earlyCount()),
                    singleValue("... the delay at the end", "ms", checkpoints.intervalMillis()));
        }

        private static Metric singleValue(String description, String unit, double value) {
            return Metric.of(description, unit, List.of(value));
        }
    }

    /** Merges rows that have the same interval and reply kind. */
    LockstepCostReport {
        var merged = new LinkedHashMap<String, Row>();
        rows.stream()
                .sorted(Comparator.comparing(Row::replyKind))
                .forEach(row -> merged.merge(row.replyKind() + row.interval(), row, Row::merge));
        rows = List.copyOf(merged.values());
    }

    String table() {
        return "RESTART : SYSTEM (ratio)\n"
                + ColumnFormatter.formatTable(2, HEADER, rows.stream().map(Row::cells).toList());
    }

    String json() {
        return MetricFormatter.json(rows.stream().flatMap(Row::metrics).toList());
    }

    static String formatComparison(double baseline, double measured) {
        return "%s : %s (%s)"
                .formatted(
                        ColumnFormatter.formatNumber(baseline),
                        ColumnFormatter.formatNumber(measured),
                        baseline == 0
                                ? "-"
                                : ColumnFormatter.formatNumber(measured / baseline) + "x");
    }

    private static List<Double> concat(List<Double> first, List<Double> second) {
        var combined = new ArrayList<>(first);
        combined.addAll(second);
        return combined;
    }
}
