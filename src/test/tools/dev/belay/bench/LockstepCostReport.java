package dev.belay.bench;

import dev.belay.bench.GuestLoadGenerator.Output;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Formats the results of {@link LockstepCost} as a table or as JSON. The output labels each result
 * with a protection level: SYSTEM for lockstep, and RESTART for a VM that runs on one server.
 *
 * @param failures the number of checkpoint intervals that could not be measured
 */
record LockstepCostReport(List<Row> rows, int failures) {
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

    /**
     * Measurements taken by clients.
     *
     * @param latencies the latency of each reply, in milliseconds
     * @param perSecond the throughput of each run, in replies per second
     */
    record Sample(List<Double> latencies, List<Double> perSecond) {
        private Sample merge(Sample other) {
            return new Sample(
                    concat(latencies, other.latencies), concat(perSecond, other.perSecond));
        }
    }

    /** The results for one checkpoint interval and one kind of guest output. */
    record Row(
            Output output,
            String interval,
            Sample standalone,
            Sample lockstep,
            CheckpointTotals checkpoints) {
        private Row merge(Row other) {
            return new Row(
                    output,
                    interval,
                    standalone.merge(other.standalone),
                    lockstep.merge(other.lockstep),
                    checkpoints.plus(other.checkpoints));
        }

        private String outputLabel() {
            return output.name().toLowerCase(Locale.ROOT);
        }

        String summary() {
            return String.join("  ", cells());
        }

        private List<String> cells() {
            var standaloneLatency = latency("RESTART", standalone);
            var lockstepLatency = latency("SYSTEM", lockstep);
            return List.of(
                    outputLabel(),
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
                            Metric.median(standalone.perSecond()),
                            Metric.median(lockstep.perSecond())),
                    ColumnFormatter.formatNumber(checkpoints.perSecond()),
                    ColumnFormatter.formatNumber(checkpoints.averagePauseMillis()) + " ms",
                    checkpoints.formatEarlyCount());
        }

        private Metric latency(String level, Sample sample) {
            return Metric.of(
                    "%s output, checkpoints %s, %s: a reply"
                            .formatted(outputLabel(), interval, level),
                    "ms",
                    sample.latencies());
        }

        private Stream<Metric> metrics() {
            return Stream.of(
                    latency("RESTART", standalone),
                    latency("SYSTEM", lockstep),
                    Metric.of("... RESTART: replies a second", "replies/s", standalone.perSecond()),
                    Metric.of("... SYSTEM: replies a second", "replies/s", lockstep.perSecond()),
                    singleValue(
                            "... checkpoints a second", "checkpoints/s", checkpoints.perSecond()),
                    singleValue(
                            "... their pause, on average", "ms", checkpoints.averagePauseMillis()),
                    singleValue("... of them early", "checkpoints", checkpoints.earlyCount()),
                    singleValue("... the delay at the end", "ms", checkpoints.intervalMillis()));
        }

        private static Metric singleValue(String description, String unit, double value) {
            return Metric.of(description, unit, List.of(value));
        }
    }

    /** Merges rows that have the same interval and output. */
    LockstepCostReport {
        var merged = new LinkedHashMap<String, Row>();
        rows.stream()
                .sorted(Comparator.comparing(Row::output))
                .forEach(row -> merged.merge(row.output() + row.interval(), row, Row::merge));
        rows = List.copyOf(merged.values());
    }

    String table() {
        return "RESTART : SYSTEM (ratio)\n"
                + ColumnFormatter.formatTable(2, HEADER, rows.stream().map(Row::cells).toList());
    }

    String json() {
        return MetricFormatter.json(rows.stream().flatMap(Row::metrics).toList());
    }

    /** Formats both values and their ratio. */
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
