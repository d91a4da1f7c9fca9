package dev.belay.bench;

import dev.belay.lab.TimedProgress;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Implements {@code belay bench busy}. */
@Command(
        name = "busy",
        mixinStandardHelpOptions = true,
        description = {
            "Benchmark migration and lockstep for a guest that writes memory 2.5 times as fast as the link carries it.",
            "Repeats lockstep on bare QEMU as the baseline, and compares page deltas with compression under a database load.",
            "Takes about ten minutes. Run it on an idle machine."
        })
final class BusyBench implements Callable<Integer> {
    private static final int MIN_MEMORY_MIB = 256;

    enum Part {
        MEMORY,
        BARE,
        DATABASE
    }

    @Option(
            names = "--link",
            paramLabel = "MBIT",
            description = "Speed of the link in Mbit/s (default: 1000).")
    private int megabitsPerSecond = 1000;

    @Option(
            names = "--memory",
            paramLabel = "MIB",
            description = "The guest's memory, of which it writes three quarters (default: 1024).")
    private int memoryMib = 1024;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            description = "Duration of each steady measurement (default: 20).")
    private int seconds = 20;

    @Option(
            names = "--only",
            paramLabel = "PART",
            split = ",",
            description = "Comma-separated list of: ${COMPLETION-CANDIDATES}.")
    private List<Part> parts = List.of(Part.values());

    @Option(names = "--json", description = "Print the results as JSON.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() throws IOException {
        if (seconds < 1 || megabitsPerSecond < 1 || memoryMib < MIN_MEMORY_MIB) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--seconds and --link must be at least 1, and --memory at least "
                            + MIN_MEMORY_MIB);
        }
        var progress = new TimedProgress(System.err);
        var duration = Duration.ofSeconds(seconds);
        var busyMemory = new BusyMemory(megabitsPerSecond, memoryMib, duration, progress);
        var metrics = new ArrayList<Metric>();
        for (var part : parts) {
            metrics.addAll(
                    switch (part) {
                        case MEMORY -> busyMemory.measureBelay();
                        case BARE -> busyMemory.measureBareQemu();
                        case DATABASE ->
                                new CheckpointEncodings(megabitsPerSecond, duration, progress)
                                        .measure();
                    });
        }
        System.out.println(json ? MetricFormatter.json(metrics) : MetricFormatter.table(metrics));
        return 0;
    }
}
