package dev.belay.bench;

import dev.belay.lab.LabOptions;
import java.time.Duration;
import java.util.List;

/**
 * One scenario of the failover benchmark.
 *
 * @param name the scenario's name on the command line
 */
record Benchmark(String name, String description, Measurement measurement) {
    @FunctionalInterface
    interface Measurement {
        List<Metric> measure(Plan plan);
    }

    /**
     * The parameters of a benchmark run.
     *
     * @param runs how many times each fault is injected
     * @param loadDuration how long the machine is kept busy
     */
    record Plan(int runs, Duration loadDuration, LabOptions.ProgressListener progress) {}
}
