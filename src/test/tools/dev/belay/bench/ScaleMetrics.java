package dev.belay.bench;

import dev.belay.bench.scale.ScaleMeasurement.Costs;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToDoubleFunction;

/** Puts beside each figure what it may be at most: it may grow as the number of VMs does. */
final class ScaleMetrics {
    /** How long the VMs of a dead server may wait for a decision. */
    private static final double PLACEMENT_TARGET_MILLIS = 1000;

    private record MetricDefinition(String description, String unit, ToDoubleFunction<Costs> value) {}

    private static final List<MetricDefinition> DEFINITIONS =
            List.of(
                    new MetricDefinition("the witness at rest: share of a core", "%", Costs::witnessCpuPercent),
                    new MetricDefinition("a server at rest: share of a core", "%", Costs::serverCpuPercent),
                    new MetricDefinition("heap of the witness", "MiB", Costs::heapMiB),
                    new MetricDefinition("all VMs listed", "ms", costs -> millis(costs.listTime())),
                    new MetricDefinition("witness killed: ready again", "ms", costs -> millis(costs.witnessRestartTime())),
                    new MetricDefinition("... deciders back", "ms", costs -> millis(costs.entityRecoveryTime())));

    private ScaleMetrics() {}

    /**
     * @param results the fewest VMs first
     */
    static List<Metric> of(List<Costs> results) {
        var metrics = new ArrayList<Metric>();
        for (var definition : DEFINITIONS) {
            for (int i = 0; i < results.size(); i++) {
                var costs = results.get(i);
                var description = "%d VMs, %s".formatted(costs.vms(), definition.description());
                var value = List.of(definition.value().applyAsDouble(costs));
                if (i == 0) {
                    metrics.add(Metric.of(description, definition.unit(), value));
                } else {
                    var previous = results.get(i - 1);
                    double vmCountRatio = (double) costs.vms() / previous.vms();
                    metrics.add(
                            Metric.of(
                                    description,
                                    definition.unit(),
                                    value,
                                    definition.value().applyAsDouble(previous) * vmCountRatio));
                }
            }
        }
        // How long one creation takes does not depend on how many VMs there are, so it has no bar.
        for (var costs : results) {
            metrics.add(
                    Metric.of(
                            "%d VMs, one created".formatted(costs.vms()),
                            "ms",
                            List.of(millis(costs.createTime()))));
        }
        for (var costs : results) {
            metrics.add(
                    Metric.of(
                            "%d VMs, a server with %d of them is dead: all decided"
                                    .formatted(costs.vms(), costs.affectedVms()),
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
