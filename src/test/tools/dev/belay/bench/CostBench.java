package dev.belay.bench;

import dev.belay.lab.TimedProgress;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The command {@code belay bench cost}. It measures the overhead of lockstep or of cluster
 * encryption.
 */
@Command(
        name = "cost",
        mixinStandardHelpOptions = true,
        description = {
            "Measure how much lockstep slows down a VM's clients, in a lab of two servers and a witness.",
            "Compares the same VM in lockstep and at level RESTART, at several checkpoint intervals,",
            "with both identical and diverging replies from the primary and secondary.",
            "As a baseline, also measures QEMU without Belay, with COLO off and on.",
            "Takes about five minutes. Run it on an idle machine."
        })
final class CostBench implements Callable<Integer> {
    private static final String ADAPTIVE_INTERVAL = "governed";
    private static final int MAX_INTERVAL_MILLIS = 60_000;

    @Option(
            names = "--runs",
            paramLabel = "N",
            defaultValue = "1",
            description = "Runs per checkpoint interval (default: ${DEFAULT-VALUE}).")
    private int runs;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "3",
            description = "Duration of each measurement (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(
            names = "--every",
            paramLabel = "DELAY",
            split = ",",
            defaultValue = "governed,20,100,500,2000",
            description =
                    "Checkpoint intervals in ms, or 'governed' for the default interval (default: ${DEFAULT-VALUE}).")
    private List<String> checkpointIntervals = List.of();

    @Option(
            names = "--tunnel",
            description =
                    "Instead, measure the overhead of cluster encryption on mirrored writes, checkpoints and failover.")
    private boolean measuresEncryption;

    @Option(names = "--json", description = "Print the results as JSON, including all samples.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        if (runs < 1 || seconds < 1) {
            throw usageError("--runs and --seconds must be at least 1");
        }
        if (measuresEncryption) {
            var costs =
                    EncryptionCost.measure(
                            runs, Duration.ofSeconds(seconds), new TimedProgress(System.err));
            spec.commandLine()
                    .getOut()
                    .println(
                            json ? MetricFormatter.json(costs) : EncryptionCost.formatTable(costs));
            spec.commandLine().getOut().flush();
            return 0;
        }
        var results =
                LockstepCost.measure(
                        new LockstepCost.Plan(
                                runs,
                                Duration.ofSeconds(seconds),
                                checkpointIntervals.stream().map(this::parseInterval).toList(),
                                new TimedProgress(System.err)));
        var out = spec.commandLine().getOut();
        out.println(json ? results.json() : results.table());
        out.flush();
        return results.failedMeasurementCount() > 0 ? 1 : 0;
    }

    private LockstepCost.Interval parseInterval(String text) {
        if (text.equals(ADAPTIVE_INTERVAL)) {
            return new LockstepCost.Interval(Optional.empty());
        }
        int millis = text.matches("\\d{1,5}") ? Integer.parseInt(text) : 0;
        if (millis < 1 || millis > MAX_INTERVAL_MILLIS) {
            throw usageError(
                    "--every must be '%s' or a number from 1 to %d, not '%s'"
                            .formatted(ADAPTIVE_INTERVAL, MAX_INTERVAL_MILLIS, text));
        }
        return new LockstepCost.Interval(Optional.of(Duration.ofMillis(millis)));
    }

    private ParameterException usageError(String message) {
        return new ParameterException(spec.commandLine(), message);
    }
}
