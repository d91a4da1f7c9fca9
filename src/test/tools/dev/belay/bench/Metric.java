package dev.belay.bench;

import java.util.List;
import java.util.Locale;
import java.util.OptionalDouble;

/**
 * What was measured, beside what is wanted.
 *
 * @param description was measured, in words
 * @param unit of all its numbers
 * @param values one for each run
 * @param medianTarget what the median shall not exceed; absent: reported only
 * @param p99Target what the 99th percentile shall not exceed; absent: reported only
 */
public record Metric(
        String description, String unit, List<Double> values, OptionalDouble medianTarget, OptionalDouble p99Target) {
    /**
     * With fewer values than this, a 99th percentile would say nothing that the highest does not.
     */
    static final int MIN_SAMPLES_TO_REPORT_P99 = 20;

    /** The 99th percentile is judged only if there are so many values. */
    static final int MIN_SAMPLES_TO_CHECK_P99 = 50;

    public Metric {
        values = values.stream().sorted().toList();
    }

    static Metric of(String description, String unit, List<Double> values) {
        return new Metric(description, unit, values, OptionalDouble.empty(), OptionalDouble.empty());
    }

    static Metric of(String description, String unit, List<Double> values, double medianTarget) {
        return new Metric(description, unit, values, OptionalDouble.of(medianTarget), OptionalDouble.empty());
    }

    /** The 99th percentile is judged as well, if there are enough values. */
    Metric withP99Target(OptionalDouble target) {
        return new Metric(description, unit, values, medianTarget, target);
    }

    double median() {
        return median(values);
    }

    static double median(List<Double> values) {
        var sorted = values.stream().sorted().toList();
        var upperMiddle = sorted.get(sorted.size() / 2);
        return sorted.size() % 2 == 1 ? upperMiddle : (sorted.get(sorted.size() / 2 - 1) + upperMiddle) / 2;
    }

    /**
     * The lowest value that 99 of 100 do not exceed. If there are fewer than 100 values, it is the
     * highest.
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

    /** Whether the 99th percentile is low enough, or there are too few values to say. */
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
