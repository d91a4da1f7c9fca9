package dev.belay.bench;

import dev.belay.bench.LockstepCostReport.Sample;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.stream.Stream;

/**
 * Formats the results of {@link WorkloadBench} as a table or as JSON, comparing two protection
 * levels. At level RESTART, the VM runs on one server. At level SYSTEM, it runs in lockstep, and
 * pauses for checkpoints that synchronize its two replicas. An "early" checkpoint is triggered by a
 * difference in the replicas' outputs.
 *
 * @param otherMetrics the results that belong to no workload
 */
record WorkloadReport(List<Row> rows, List<Metric> otherMetrics, int failedMeasurementCount) {
    private static final List<String> HEADER =
            List.of(
                    "WORKLOAD",
                    "CLIENTS",
                    "PER SECOND",
                    "MEDIAN, MS",
                    "P99, MS",
                    "EARLY CHECKPOINTS/S",
                    "PAUSED",
                    "CLOCK LAG");

    /**
     * The results for one workload and client count.
     *
     * @param standalone the result without lockstep, if that was measured
     * @param clockLag how far the guest's clock was behind after the lockstep measurement
     */
    record Row(
            Workload workload,
            int clients,
            Optional<Sample> standalone,
            Sample lockstep,
            CheckpointTotals checkpoints,
            Duration clockLag) {
        String summary() {
            return String.join("  ", cells());
        }

        private List<String> cells() {
            return List.of(
                    MetricLabels.of(workload.description()),
                    String.valueOf(clients),
                    // Throughput is meaningless if the client's think time limits it.
                    workload.thinkTime().isZero()
                            ? formatBothLevels(sample ->
                                    OptionalDouble.of(Metric.median(sample.repliesPerSecond())))
                            : "-",
                    formatBothLevels(
                            sample -> OptionalDouble.of(Metric.median(sample.latenciesMillis()))),
                    formatBothLevels(sample -> Metric.of("", "", sample.latenciesMillis()).p99()),
                    ColumnFormatter.formatNumber(
                            checkpoints.earlyCount() / checkpoints.elapsedSeconds()),
                    "%.0f %%".formatted(checkpoints.percentPaused()),
                    "%.1f s".formatted(clockLag.toMillis() / 1e3));
        }

        private String formatBothLevels(Statistic statistic) {
            return standalone.map(sample -> format(statistic.of(sample))).orElse("-")
                    + " : "
                    + format(statistic.of(lockstep));
        }

        private static String format(OptionalDouble value) {
            return value.isEmpty() ? "-" : ColumnFormatter.formatNumber(value.getAsDouble());
        }

        private Stream<Metric> metrics() {
            var description = "%s, clients: %d".formatted(workload.description(), clients);
            return Stream.concat(
                    standalone.stream()
                            .flatMap(sample -> metrics(description + ", RESTART", sample)),
                    Stream.concat(
                            metrics(description + ", SYSTEM", lockstep),
                            Stream.of(
                                    singleValueMetric(
                                            "... early checkpoints a second",
                                            "checkpoints/s",
                                            checkpoints.earlyCount()
                                                    / checkpoints.elapsedSeconds()),
                                    singleValueMetric(
                                            "... time paused", "%", checkpoints.percentPaused()),
                                    singleValueMetric(
                                            "... the guest's clock is behind",
                                            "ms",
                                            clockLag.toMillis()))));
        }

        private static Stream<Metric> metrics(String description, Sample sample) {
            return Stream.of(
                    Metric.of(description + ": a reply", "ms", sample.latenciesMillis()),
                    Metric.of("... replies a second", "replies/s", sample.repliesPerSecond()));
        }
    }

    @FunctionalInterface
    private interface Statistic {
        OptionalDouble of(Sample sample);
    }

    static Metric singleValueMetric(String description, String unit, double value) {
        return Metric.of(description, unit, List.of(value));
    }

    String table() {
        var text = new StringBuilder();
        if (!rows.isEmpty()) {
            text.append("RESTART : SYSTEM; single values are for level SYSTEM\n")
                    .append(
                            ColumnFormatter.formatTable(
                                    1, HEADER, rows.stream().map(Row::cells).toList()))
                    .append("\n\n");
        }
        return text.append(MetricFormatter.table(otherMetrics)).toString();
    }

    String json() {
        return MetricFormatter.json(
                Stream.concat(rows.stream().flatMap(Row::metrics), otherMetrics.stream()).toList());
    }
}
