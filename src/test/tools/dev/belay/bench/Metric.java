package dev.belay.bench;

import java.util.List;
import java.util.Locale;
import java.util.OptionalDouble;

/**
 * A quantity that a benchmark has measured. The optional targets are upper limits; a metric without
 * targets is reported but cannot fail.
 *
 * @param values the samples, one per run
 */
public record Metric(
        String description,
        String unit,
        List<Double> values,
        OptionalDouble medianTarget,
        OptionalDouble p99Target) {
    static final int MIN_SAMPLES_TO_REPORT_P99 = 20;

    static final int MIN_SAMPLES_TO_CHECK_P99 = 50;

    public Metric {
        values = values.stream().sorted().toList();
    }

    static Metric of(String description, String unit, List<Double> values) {
        return new Metric(
                description, unit, values, OptionalDouble.empty(), OptionalDouble.empty());
    }

    static Metric of(String description, String unit, List<Double> values, double medianTarget) {
        return new Metric(
                description, unit, values, OptionalDouble.of(medianTarget), OptionalDouble.empty());
    }

    Metric withP99Target(OptionalDouble target) {
        return new Metric(description, unit, values, medianTarget, target);
    }

    double median() {
        return median(values);
    }

    static double median(List<Double> values) {
        var sorted = values.stream().sorted().toList();
        var upperMiddle = sorted.get(sorted.size() / 2);
        return sorted.size() % 2 == 1
                ? upperMiddle
                : (sorted.get(sorted.size() / 2 - 1) + upperMiddle) / 2;
    }

    /**
     * Returns the 99th percentile, which equals the maximum if there are fewer than 100 samples.
     */
    OptionalDouble p99() {
        return values.size() < MIN_SAMPLES_TO_REPORT_P99
                ? OptionalDouble.empty()
                : OptionalDouble.of(values.get((int) Math.ceil(values.size() * 0.99) - 1));
    }

    double max() {
        return values.getLast();
    }

    boolean meetsTargets() {
        return meetsMedianTarget() && meetsP99Target();
    }

    boolean meetsMedianTarget() {
        return medianTarget.isEmpty() || median() <= medianTarget.getAsDouble();
    }

    boolean meetsP99Target() {
        return p99Target.isEmpty()
                || values.size() < MIN_SAMPLES_TO_CHECK_P99
                || p99().orElseThrow() <= p99Target.getAsDouble();
    }

    String format(double value) {
        var decimalPlaces = value >= 100 || value == Math.rint(value) ? 0 : 1;
        return String.format(Locale.ROOT, "%." + decimalPlaces + "f %s", value, unit);
    }
}
