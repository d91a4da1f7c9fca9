package dev.belay.bench;

import dev.belay.lab.LabOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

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
     * @param baseline the checkout of a release to compare with
     */
    record Plan(
            int runs,
            Duration loadDuration,
            Optional<Path> baseline,
            LabOptions.ProgressListener progress) {}
}
