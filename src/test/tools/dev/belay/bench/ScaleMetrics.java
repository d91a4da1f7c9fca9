package dev.belay.bench;

import dev.belay.bench.scale.ScaleMeasurement.Costs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Converts the results of {@link ScaleBench} into metrics, most of which should grow at most
 * linearly with the number of VMs. The metric names in this class are keys, which {@link
 * MetricLabels} maps to display text.
 */
final class ScaleMetrics {
    /** The time allowed for choosing new servers for all VMs of a failed server. */
    private static final double PLACEMENT_TARGET_MILLIS = 1000;

    private record MetricDefinition(String key, String unit, ToDoubleFunction<Costs> value) {}

    private static final List<MetricDefinition> DEFINITIONS =
            List.of(
                    new MetricDefinition(
                            "the witness at rest: share of a core", "%", Costs::witnessCpuPercent),
                    new MetricDefinition(
                            "a server at rest: share of a core", "%", Costs::serverCpuPercent),
                    new MetricDefinition("heap of the witness", "MiB", Costs::heapMiB),
                    new MetricDefinition("all VMs listed", "ms", costs -> millis(costs.listTime())),
                    new MetricDefinition(
                            "witness killed: ready again",
                            "ms",
                            costs -> millis(costs.witnessRestartTime())),
                    new MetricDefinition(
                            "... deciders back",
                            "ms",
                            costs -> millis(costs.entityRecoveryTime())));

    private ScaleMetrics() {}

    /** Returns the metrics. The results must be in ascending order of VM count. */
    static List<Metric> of(List<Costs> results) {
        var metrics = new ArrayList<Metric>();
        for (var definition : DEFINITIONS) {
            for (int i = 0; i < results.size(); i++) {
                var costs = results.get(i);
                var key = "%d VMs, %s".formatted(costs.vmCount(), definition.key());
                var value = List.of(definition.value().applyAsDouble(costs));
                if (i == 0) {
                    metrics.add(Metric.of(key, definition.unit(), value));
                } else {
                    var previous = results.get(i - 1);
                    double vmCountRatio = (double) costs.vmCount() / previous.vmCount();
                    metrics.add(
                            Metric.of(
                                    key,
                                    definition.unit(),
                                    value,
                                    definition.value().applyAsDouble(previous) * vmCountRatio));
                }
            }
        }
        // The time to create one VM is independent of the VM count, so this metric has no growth
        // target.
        for (var costs : results) {
            metrics.add(
                    Metric.of(
                            "%d VMs, one created".formatted(costs.vmCount()),
                            "ms",
                            List.of(millis(costs.creationTimePerVm()))));
        }
        for (var costs : results) {
            metrics.add(
                    Metric.of(
                            "%d VMs, a server with %d of them is dead: all decided"
                                    .formatted(costs.vmCount(), costs.affectedVmCount()),
                            "ms",
                            List.of(millis(costs.placementTime())),
                            PLACEMENT_TARGET_MILLIS));
        }
        return metrics;
    }

    private static double millis(Duration time) {
        return time.toNanos() / 1e6;
    }
}
