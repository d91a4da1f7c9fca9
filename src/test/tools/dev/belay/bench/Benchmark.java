package dev.belay.bench;

import dev.belay.lab.LabOptions;
import java.time.Duration;
import java.util.List;

/**
 * One thing that is measured.
 *
 * @param name for the command line
 */
record Benchmark(String name, String description, Measurement measurement) {
    /** Measures, and gives the figures with what is wanted of them. */
    @FunctionalInterface
    interface Measurement {
        List<Metric> measure(Plan plan);
    }

    /**
     * How much is measured.
     *
     * @param runs how often each fault happens
     * @param loadDuration how long the machine is kept busy
     */
    record Plan(int runs, Duration loadDuration, LabOptions.ProgressListener progress) {}
}
