package dev.belay.bench;

import dev.belay.lab.TimedProgress;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Implements {@code belay bench workload}, which measures real applications in a VM, with and
 * without lockstep.
 */
@Command(
        name = "workload",
        mixinStandardHelpOptions = true,
        description = {
            "Benchmark nginx, PostgreSQL, OpenSSH and Samba in one VM at levels RESTART and SYSTEM.",
            "Uses a lab of two servers and a witness, and finishes with a power cut under load.",
            "Repeats the single-client benchmarks on bare QEMU, without and with COLO, as the baseline.",
            "Takes about ten minutes, or a few more if the guest image must be built.",
            "Run it on an idle machine.",
            "Names for --only: http, http-100k, https, https-new, database-read, database, ssh, ssh-key,",
            "scp, smb, power-cut."
        })
final class WorkloadBench implements Callable<Integer> {
    private static final String POWER_CUT = "power-cut";

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "4",
            description = "Duration of each measurement (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(
            names = "--only",
            paramLabel = "NAME",
            split = ",",
            description = "Comma-separated list of benchmarks to run.")
    private List<String> selectedNames = List.of();

    @Option(names = "--json", description = "Print the results as JSON, including all samples.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        if (seconds < 1) {
            throw usageError("--seconds must be at least 1");
        }
        var unknownNames = new HashSet<>(selectedNames);
        unknownNames.remove(POWER_CUT);
        Stream.of(Workload.values()).map(Workload::optionName).forEach(unknownNames::remove);
        if (!unknownNames.isEmpty()) {
            throw usageError("unknown benchmark '" + unknownNames.iterator().next() + "'");
        }
        var progress = new TimedProgress(System.err);
        var workloads =
                Stream.of(Workload.values())
                        .filter(workload -> isSelected(workload.optionName()))
                        .toList();
        var report =
                WorkloadRunner.measure(
                        new WorkloadRunner.Plan(
                                workloads,
                                isSelected(POWER_CUT),
                                Duration.ofSeconds(seconds),
                                progress));
        var out = spec.commandLine().getOut();
        out.println(json ? report.json() : report.table());
        out.flush();
        return report.failedMeasurementCount() > 0 ? 1 : 0;
    }

    private boolean isSelected(String name) {
        return selectedNames.isEmpty() || selectedNames.contains(name);
    }

    private ParameterException usageError(String message) {
        return new ParameterException(spec.commandLine(), message);
    }
}
