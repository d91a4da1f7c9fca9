package dev.belay.bench;

import dev.belay.bench.scale.ScaleMeasurement;
import dev.belay.lab.TimedProgress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The command {@code belay bench scale}, which measures how resource usage and response times grow
 * with the number of VMs.
 */
@Command(
        name = "scale",
        mixinStandardHelpOptions = true,
        description = {
            "Measure how Belay scales with the number of VMs, on two local servers and a witness.",
            "Only the hypervisor is simulated, so no guests boot. Up to 200 VMs are running and the rest",
            "are stopped. The target is at most linear growth.",
            "Takes about ten minutes. Run it on an idle machine. Does not require root."
        })
final class ScaleBench implements Callable<Integer> {
    private static final int MAX_VMS = 5000;

    @Option(
            names = "--vms",
            paramLabel = "N",
            split = ",",
            defaultValue = "10,100,1000,5000",
            description = "VM counts to test, each in a new cluster (default: ${DEFAULT-VALUE}).")
    private List<Integer> vmCounts = List.of();

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "30",
            description = "Duration of the idle measurement (default: ${DEFAULT-VALUE}).")
    private int idleSeconds;

    @Option(names = "--json", description = "Print the results as JSON, including all samples.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        if (idleSeconds < 1
                || vmCounts.stream().anyMatch(vmCount -> vmCount < 1 || vmCount > MAX_VMS)) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--seconds must be at least 1, and --vms between 1 and " + MAX_VMS);
        }
        var progress = new TimedProgress(System.err);
        var metrics =
                ScaleMetrics.of(
                        vmCounts.stream()
                                .sorted()
                                .distinct()
                                .map(vmCount ->
                                        ScaleMeasurement.measure(
                                                new ScaleMeasurement.Plan(
                                                        vmCount,
                                                        Duration.ofSeconds(idleSeconds),
                                                        Map.of(),
                                                        progress::report)))
                                .toList());
        var out = spec.commandLine().getOut();
        out.println(json ? MetricFormatter.json(metrics) : MetricFormatter.table(metrics));
        out.flush();
        return 0;
    }
}
