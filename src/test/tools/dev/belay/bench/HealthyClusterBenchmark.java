package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Benchmarks a healthy cluster when it is idle, under CPU load, and starting up. The terse metric
 * names are keys, which {@link MetricLabels} maps to display text.
 */
final class HealthyClusterBenchmark {
    private static final Duration SAMPLE_DURATION = Duration.ofSeconds(60);
    private static final Duration SETTLE_TIME = Duration.ofSeconds(15);
    private static final double CPU_TICKS_PER_SECOND = 100;
    private static final int BUSY_LOOP_COUNT = 2;
    private static final Duration REPORT_INTERVAL = Duration.ofSeconds(30);

    private HealthyClusterBenchmark() {}

    static List<Metric> measureIdle(Benchmark.Plan plan) {
        try (var testbed = RestartTestbed.start(RestartTestbed.options(), plan.progress())) {
            testbed.createVm();
            testbed.awaitStable();
            RestartTestbed.sleep(SETTLE_TIME);
            var jvmPids = jvmPids(testbed.lab());
            var cpuPercent = ClusterSizeBenchmark.startMeter(jvmPids, pid -> 100 * cpuSeconds(pid));
            plan.progress()
                    .report("measuring idle nodes for " + SAMPLE_DURATION.toSeconds() + " s");
            RestartTestbed.sleep(SAMPLE_DURATION);
            var memoryMib = jvmPids.stream().map(HealthyClusterBenchmark::residentMib).toList();
            return List.of(
                    Metric.of(
                            "a node at rest: memory (RSS), one value a node",
                            "MiB",
                            memoryMib,
                            200),
                    Metric.of(
                            "a node at rest: share of a core, one value a node",
                            "%",
                            cpuPercent.get(),
                            2));
        }
    }

    private static List<Long> jvmPids(Lab lab) {
        return lab.status().nodes().stream().map(node -> node.jvmPid().orElseThrow()).toList();
    }

    static double cpuSeconds(long pid) {
        var stat = readFile("/proc/" + pid + "/stat");
        // Skip the program name, which may contain spaces. Indexes 11 and 12 are then utime and
        // stime (fields 14 and 15 in proc(5)).
        var fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / CPU_TICKS_PER_SECOND;
    }

    static double residentMib(long pid) {
        return memoryMib(pid, "VmRSS:");
    }

    static double memoryMib(long pid, String field) {
        return readFile("/proc/" + pid + "/status")
                        .lines()
                        .filter(line -> line.startsWith(field))
                        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                        .findFirst()
                        .orElseThrow()
                / 1024.0;
    }

    static String readFile(String file) {
        try {
            return Files.readString(Path.of(file));
        } catch (IOException e) {
            throw new LabException("cannot read " + file + ": " + e.getMessage(), e);
        }
    }

    /** Counts how often the cluster fences a healthy server because of high CPU load. */
    static List<Metric> measureUnderLoad(Benchmark.Plan plan) {
        try (var testbed = RestartTestbed.start(RestartTestbed.options(), plan.progress())) {
            testbed.createVm();
            testbed.awaitStable();
            var initialQemu = testbed.qemu();
            var fromOffset = nextEventOffset(testbed.lab());
            var busyLoops = new ArrayList<Process>();
            try {
                for (int i = 0; i < BUSY_LOOP_COUNT; i++) {
                    busyLoops.add(startBusyLoop(plan.loadDuration()));
                }
                var deadline = System.nanoTime() + plan.loadDuration().toNanos();
                while (System.nanoTime() < deadline) {
                    RestartTestbed.sleep(REPORT_INTERVAL);
                    plan.progress()
                            .report(
                                    "%d cores are busy; fenced so far: %d"
                                            .formatted(
                                                    BUSY_LOOP_COUNT,
                                                    countFencings(testbed.lab(), fromOffset)));
                }
            } finally {
                busyLoops.forEach(Process::destroyForcibly);
            }
            testbed.awaitStable();
            return List.of(
                    Metric.of(
                            "servers fenced while %d cores were busy for %d min"
                                    .formatted(BUSY_LOOP_COUNT, plan.loadDuration().toMinutes()),
                            "servers",
                            List.of((double) countFencings(testbed.lab(), fromOffset)),
                            0),
                    Metric.of(
                            "... VMs disturbed meanwhile",
                            "VMs",
                            List.of(testbed.qemu().equals(initialQemu) ? 0.0 : 1.0),
                            0));
        }
    }

    /**
     * Starts a busy loop in its own session. The loop has a time limit, so that it exits even if
     * the benchmark is killed.
     */
    private static Process startBusyLoop(Duration duration) {
        try {
            return new ProcessBuilder(
                            "setsid",
                            "bash",
                            "-c",
                            "end=$((SECONDS + $0)); while [ $SECONDS -lt $end ]; do :; done",
                            Long.toString(duration.toSeconds() + REPORT_INTERVAL.toSeconds()))
                    .start();
        } catch (IOException e) {
            throw new LabException("cannot generate CPU load: " + e.getMessage(), e);
        }
    }

    static long nextEventOffset(Lab lab) {
        long nextOffset = 1;
        while (true) {
            var page = lab.get("/api/v1/events?max=1000&from=" + nextOffset).orElseThrow();
            if (page.path("events").isEmpty()) {
                return nextOffset;
            }
            nextOffset = page.path("next").asLong();
        }
    }

    private static int countFencings(Lab lab, long fromOffset) {
        return countEvents(lab, fromOffset, "ServerFenced");
    }

    static int countEvents(Lab lab, long fromOffset, String eventType) {
        var count = 0;
        long nextOffset = fromOffset;
        while (true) {
            var page = lab.get("/api/v1/events?max=1000&from=" + nextOffset).orElseThrow();
            if (page.path("events").isEmpty()) {
                return count;
            }
            for (var event : page.path("events")) {
                var type = event.path("event").path("type").asString();
                count += type.equals(eventType) ? 1 : 0;
            }
            nextOffset = page.path("next").asLong();
        }
    }

    static List<Metric> measureStartup(Benchmark.Plan plan) {
        var startupMillis = new ArrayList<Double>();
        for (int run = 1; run <= plan.runs(); run++) {
            var startNanos = System.nanoTime();
            try (var _ = Lab.up(RestartTestbed.options())) {
                startupMillis.add((System.nanoTime() - startNanos) / 1e6);
            }
            plan.progress().report("lab up: %.0f ms".formatted(startupMillis.getLast()));
        }
        return List.of(
                Metric.of("lab up: three nodes joined, journal ready", "ms", startupMillis, 8000));
    }
}
