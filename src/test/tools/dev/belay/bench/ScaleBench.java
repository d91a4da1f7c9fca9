package dev.belay.bench;

import dev.belay.bench.scale.ScaleMeasurement;
import dev.belay.lab.TimedProgress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The command {@code belay bench scale}, which measures how resource usage and response times grow
 * with the number of VMs or servers.
 */
@Command(
        name = "scale",
        mixinStandardHelpOptions = true,
        description = {
            "Measure how Belay scales with the number of VMs or servers. Run it on an idle machine.",
            "%nBy default, two servers and a witness hold simulated VMs, of which up to 200 are running. The target is at most linear growth. This takes about ten minutes, and does not require root.",
            "%nWith --servers, it measures a lab of each size. This requires root, and takes 3 to 8 minutes per size, plus up to 13 for --endurance."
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

    @Option(
            names = "--servers",
            paramLabel = "N",
            split = ",",
            description =
                    "Cluster sizes from 3 to 20, such as 3,6,10,20. Reports time to form, idle cost and failover time.")
    private List<Integer> serverCounts = List.of();

    @Option(
            names = "--runs",
            paramLabel = "N",
            defaultValue = "3",
            description = "With --servers: failovers per cluster (default: ${DEFAULT-VALUE}).")
    private int runs;

    @Option(
            names = "--baseline",
            description = "With --servers: first measure three servers of the last release.")
    private boolean hasBaseline;

    @Option(
            names = "--endurance",
            description =
                    "With --servers: the largest cluster, of at least 7, also rests for ten minutes, loses three servers, and then loses all power.")
    private boolean hasEndurance;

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
        checkServerOptions();
        var progress = new TimedProgress(System.err);
        var metrics =
                !serverCounts.isEmpty()
                        ? measureClusterSizes(progress)
                        : ScaleMetrics.of(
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

    private void checkServerOptions() {
        var given = spec.commandLine().getParseResult();
        for (var option : List.of("--runs", "--baseline", "--endurance")) {
            refuseIf(
                    given.hasMatchedOption(option) && serverCounts.isEmpty(),
                    option + " needs --servers");
        }
        refuseIf(
                given.hasMatchedOption("--vms") && !serverCounts.isEmpty(),
                "--vms and --servers exclude each other");
        refuseIf(runs < 1, "--runs must be at least 1");
        refuseIf(
                serverCounts.stream().anyMatch(count -> count < 3 || count > 20),
                "--servers must be between 3 and 20");
        refuseIf(
                hasEndurance && Collections.max(serverCounts) < 7,
                "--endurance needs a cluster of at least 7 servers");
    }

    private void refuseIf(boolean isInvalid, String message) {
        if (isInvalid) {
            throw new ParameterException(spec.commandLine(), message);
        }
    }

    private List<Metric> measureClusterSizes(TimedProgress progress) {
        var idleTime = Duration.ofSeconds(idleSeconds);
        var plans = new ArrayList<ClusterSizeBenchmark.Plan>();
        if (hasBaseline) {
            plans.add(
                    new ClusterSizeBenchmark.Plan(
                            "3 servers, last release",
                            LastRelease.checkout(),
                            3,
                            idleTime,
                            runs,
                            Optional.empty()));
        }
        for (int count : new TreeSet<>(serverCounts)) {
            var endurance =
                    Optional.of(Duration.ofMinutes(10))
                            .filter(_ -> hasEndurance && count == Collections.max(serverCounts));
            plans.add(
                    new ClusterSizeBenchmark.Plan(
                            count + " servers",
                            ClusterSizeBenchmark.ownCheckout(),
                            count,
                            idleTime,
                            runs,
                            endurance));
        }
        return plans.stream()
                .flatMap(plan -> new ClusterSizeBenchmark(plan, progress).measure().stream())
                .toList();
    }
}
