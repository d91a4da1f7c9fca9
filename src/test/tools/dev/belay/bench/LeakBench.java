package dev.belay.bench;

import dev.belay.bench.GuestLoadGenerator.ReplyKind;
import dev.belay.lab.LabException;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToDoubleFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code belay bench leaks}. */
@Command(
        name = "leaks",
        mixinStandardHelpOptions = true,
        description =
                "Measure how each process grows while a VM serves requests in lockstep, at the shortest checkpoint interval.")
final class LeakBench implements Callable<Integer> {
    private static final Duration SHORTEST_INTERVAL = Duration.ofMillis(100);
    private static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(10);

    @Option(
            names = "--minutes",
            description = "How long to run. The first third is a warm-up. Default: 45")
    private int minutes = 45;

    private record Sample(double minute, double memoryMib, long descriptors, long threads) {}

    private record Subject(String node, String program, long pid) {}

    @Override
    public Integer call() {
        var interval = new LockstepCost.Interval(Optional.of(SHORTEST_INTERVAL));
        var options =
                RestartTestbed.options()
                        .withSettings(RestartTestbed.SETTINGS + interval.settings());
        var vm =
                TestVm.of(RestartTestbed.VM_NAME)
                        .withLevel("SYSTEM")
                        .withDisk(TestVm.Disk.MIRRORED);
        try (var testbed =
                LockstepTestbed.startWithCustomVm(options, lab -> lab.createVm(vm).address())) {
            testbed.awaitLockstep();
            var samples = sample(testbed);
            var rows =
                    samples.entrySet().stream()
                            .filter(process -> process.getValue().size() > 1)
                            .map(process -> summarize(process.getKey(), process.getValue()))
                            .toList();
            System.out.println(
                    ColumnFormatter.formatTable(
                            2,
                            List.of(
                                    "node",
                                    "process",
                                    "minutes",
                                    "RSS, MiB",
                                    "MiB/h",
                                    "descriptors",
                                    "threads"),
                            rows));
            System.out.println(
                    testbed.vmJson().at("/lockstep/checkpoints").asLong()
                            + " checkpoints of the current pair");
        }
        return 0;
    }

    /** A pair that splits gets new processes, which then have rows of their own. */
    private Map<Subject, List<Sample>> sample(LockstepTestbed testbed) {
        var samples = new LinkedHashMap<Subject, List<Sample>>();
        var kinds = List.of(ReplyKind.values());
        long start = System.nanoTime();
        for (int round = 0; System.nanoTime() - start < minutes * 60e9; round++) {
            var kind = kinds.get(round % kinds.size());
            var replies =
                    GuestLoadGenerator.measureLatenciesMillis(
                            testbed.guestAddress(), kind, SAMPLE_INTERVAL);
            double minute = (System.nanoTime() - start) / 60e9;
            if (round % 6 == 5) {
                System.err.printf(
                        "minute %.0f of %d: %s, %d replies in the last sample%n",
                        minute, minutes, testbed.vmJson().path("state").asString(), replies.size());
            }
            if (minute > minutes / 3.0) {
                for (var node : testbed.lab().nodes()) {
                    testbed.lab()
                            .processIds(node)
                            .forEach(pid -> addSample(samples, node, pid, minute));
                }
            }
        }
        return samples;
    }

    private static void addSample(
            Map<Subject, List<Sample>> samples, String node, long pid, double minute) {
        var directory = Path.of("/proc/" + pid);
        try (var descriptors = Files.list(directory.resolve("fd"));
                var threads = Files.list(directory.resolve("task"))) {
            var sample =
                    new Sample(
                            minute,
                            HealthyClusterBenchmark.memoryMib(pid, "VmRSS:"),
                            descriptors.count(),
                            threads.count());
            var subject =
                    new Subject(node, Files.readString(directory.resolve("comm")).strip(), pid);
            samples.computeIfAbsent(subject, _ -> new ArrayList<>()).add(sample);
        } catch (IOException | UncheckedIOException | LabException | NoSuchElementException _) {
            // A short-lived process has ended.
        }
    }

    /** Compares the medians of the two halves, which a single outlier does not move. */
    private static List<String> summarize(Subject subject, List<Sample> samples) {
        var early = samples.subList(0, samples.size() / 2);
        var late = samples.subList(samples.size() / 2, samples.size());
        double hours = (median(late, Sample::minute) - median(early, Sample::minute)) / 60;
        return List.of(
                subject.node(),
                subject.program() + " " + subject.pid(),
                "%.0f".formatted(samples.getLast().minute() - samples.getFirst().minute()),
                "%.1f".formatted(median(late, Sample::memoryMib)),
                "%+.1f"
                        .formatted(
                                (median(late, Sample::memoryMib) - median(early, Sample::memoryMib))
                                        / hours),
                "%.0f to %.0f"
                        .formatted(
                                median(early, Sample::descriptors),
                                median(late, Sample::descriptors)),
                "%.0f to %.0f"
                        .formatted(median(early, Sample::threads), median(late, Sample::threads)));
    }

    private static double median(List<Sample> samples, ToDoubleFunction<Sample> metric) {
        return samples.stream().mapToDouble(metric).sorted().toArray()[samples.size() / 2];
    }
}
