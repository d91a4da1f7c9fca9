package dev.belay.bench;

import dev.belay.input.Mappers;
import java.util.List;
import java.util.Locale;
import java.util.OptionalDouble;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.SerializationFeature;

/** Formats benchmark metrics as a table or as JSON. */
final class MetricFormatter {
    private static final ObjectMapper JSON =
            Mappers.builder().enable(SerializationFeature.INDENT_OUTPUT).build();
    private static final String ROW_FORMAT = "%-76s %10s %10s %10s %5s  %-10s %-10s %s";

    private MetricFormatter() {}

    static String table(List<Metric> metrics) {
        var text = new StringBuilder();
        text.append(
                ROW_FORMAT
                        .formatted(
                                "MEASUREMENT",
                                "MEDIAN",
                                "P99",
                                "MAX",
                                "N",
                                "TARGET",
                                "P99 TARGET",
                                "")
                        .strip());
        for (var metric : metrics) {
            var target = formatTarget(metric, metric.medianTarget());
            var p99Target = formatTarget(metric, metric.p99Target());
            var row =
                    metric.values().isEmpty()
                            ? ROW_FORMAT.formatted(
                                    MetricLabels.of(metric.description()),
                                    "-",
                                    "-",
                                    "-",
                                    0,
                                    target,
                                    p99Target,
                                    "not measured")
                            : ROW_FORMAT.formatted(
                                    MetricLabels.of(metric.description()),
                                    metric.format(metric.median()),
                                    metric.p99().isEmpty()
                                            ? "-"
                                            : metric.format(metric.p99().getAsDouble()),
                                    metric.format(metric.max()),
                                    metric.values().size(),
                                    target,
                                    p99Target,
                                    verdict(metric));
            text.append('\n').append(row.stripTrailing());
        }
        return text.toString();
    }

    private static String formatTarget(Metric metric, OptionalDouble target) {
        return target.isEmpty() ? "" : "<= " + metric.format(target.getAsDouble());
    }

    private static String verdict(Metric metric) {
        if (!metric.meetsMedianTarget()) {
            return "MISSED";
        }
        return metric.meetsP99Target() ? "" : "P99 MISSED";
    }

    /** The fields "bar" and "p99Bar" hold a metric's targets. */
    static String json(List<Metric> metrics) {
        var entries = JSON.createArrayNode();
        for (var metric : metrics) {
            var entry =
                    entries.addObject()
                            .put("what", metric.description())
                            .put("unit", metric.unit());
            entry.put("n", metric.values().size());
            if (!metric.values().isEmpty()) {
                entry.put("median", round(metric.median()));
                metric.p99().ifPresent(p99 -> entry.put("p99", round(p99)));
                entry.put("max", round(metric.max()));
                entry.put("met", metric.meetsTargets());
            }
            metric.medianTarget().ifPresent(target -> entry.put("bar", round(target)));
            metric.p99Target().ifPresent(target -> entry.put("p99Bar", round(target)));
            var values = entry.putArray("values");
            metric.values().forEach(value -> values.add(round(value)));
        }
        try {
            return JSON.writeValueAsString(entries);
        } catch (JacksonException e) {
            throw new IllegalStateException(e);
        }
    }

    private static double round(double value) {
        return Double.parseDouble(String.format(Locale.ROOT, "%.2f", value));
    }
}
