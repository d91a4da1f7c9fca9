package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.TimedProgress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * The command {@code belay bench failover}, which measures recovery times and idle resource usage.
 */
@Command(
        name = "failover",
        mixinStandardHelpOptions = true,
        description = {
            "Measure failover times and idle resource usage in a lab of two servers and a witness.",
            "A full run takes two hours. Run it on an idle machine.",
            "Names for --only: server, server-fenced, processes, processes-fenced, client, qemu, node,",
            "lockstep, lockstep-processes, lockstep-server, lockstep-server-led, lockstep-cut,",
            "lockstep-pause, component, mirrored-write, slow-mirror, slow-secondary, maintenance,",
            "load, rest, start, journal."
        })
final class FailoverBench implements Callable<Integer> {
    private static final List<Benchmark> BENCHMARKS =
            List.of(
                    new Benchmark("start", "lab up", HealthyClusterBenchmark::measureStartup),
                    new Benchmark("rest", "idle nodes", HealthyClusterBenchmark::measureIdle),
                    new Benchmark("qemu", "QEMU killed", ProcessCrashBenchmark::measureQemuCrash),
                    new Benchmark(
                            "node", "node process killed", ProcessCrashBenchmark::measureNodeCrash),
                    new Benchmark("server", "power cut", ServerFailureBenchmark::measurePowerCut),
                    new Benchmark(
                            "server-fenced",
                            "power cut, with fence agent",
                            ServerFailureBenchmark::measurePowerCutWithFenceAgent),
                    new Benchmark(
                            "processes",
                            "all processes killed",
                            ServerFailureBenchmark::measureProcessKill),
                    new Benchmark(
                            "processes-fenced",
                            "all processes killed, with fence agent",
                            ServerFailureBenchmark::measureProcessKillWithFenceAgent),
                    new Benchmark(
                            "client",
                            "power cut, seen by a client",
                            ServerFailureBenchmark::measureClientDowntime),
                    lockstepBenchmark("lockstep", LockstepFault.QEMU_KILLED),
                    lockstepBenchmark("lockstep-processes", LockstepFault.ALL_PROCESSES_KILLED),
                    lockstepBenchmark("lockstep-server", LockstepFault.POWER_CUT),
                    new Benchmark(
                            "lockstep-server-led",
                            "in lockstep: power cut on the primary's server while it is the Raft leader",
                            LockstepFailoverBenchmark.onRaftLeader(LockstepFault.POWER_CUT)),
                    lockstepBenchmark("lockstep-cut", LockstepFault.NETWORK_PARTITION),
                    lockstepBenchmark("lockstep-pause", LockstepFault.SERVER_PAUSED),
                    new Benchmark(
                            "component",
                            "disk or uplink failure",
                            ComponentFailureBenchmark::measure),
                    new Benchmark(
                            "mirrored-write",
                            "write latency with and without mirroring",
                            ComponentFailureBenchmark::measureMirroringOverhead),
                    new Benchmark(
                            "slow-mirror",
                            "slow disk on the mirror's server",
                            plan -> SlowPeerBenchmark.measure("COMPONENT", plan)),
                    new Benchmark(
                            "slow-secondary",
                            "slow disk on the secondary's server",
                            plan -> SlowPeerBenchmark.measure("SYSTEM", plan)),
                    new Benchmark("maintenance", "server evacuation", EvacuationBenchmark::measure),
                    new Benchmark("journal", "cluster log write", JournalBench::measureMetrics),
                    new Benchmark(
                            "load", "two busy cores", HealthyClusterBenchmark::measureUnderLoad));

    @Option(
            names = "--runs",
            paramLabel = "N",
            defaultValue = "10",
            description = "Runs per fault (default: ${DEFAULT-VALUE}).")
    private int runs;

    @Option(
            names = "--minutes",
            paramLabel = "N",
            defaultValue = "10",
            description = "Duration of the 'load' benchmark (default: ${DEFAULT-VALUE}).")
    private int loadMinutes;

    @Option(
            names = "--only",
            paramLabel = "NAME",
            split = ",",
            description = "Comma-separated list of benchmarks to run.")
    private List<String> selectedNames = List.of();

    @Option(
            names = "--baseline",
            description = "In 'component': also measure the last release, and print the ratios.")
    private boolean hasBaseline;

    @Option(names = "--json", description = "Print the results as JSON, including all samples.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    private static Benchmark lockstepBenchmark(String name, LockstepFault fault) {
        return new Benchmark(
                name, "in lockstep: " + fault.description(), LockstepFailoverBenchmark.of(fault));
    }

    @Override
    public Integer call() {
        if (runs < 1 || loadMinutes < 1) {
            throw new ParameterException(
                    spec.commandLine(), "--runs and --minutes must be at least 1");
        }
        var selected = selectedBenchmarks();
        if (hasBaseline && selected.stream().noneMatch(one -> one.name().equals("component"))) {
            throw new ParameterException(
                    spec.commandLine(), "--baseline applies only to the benchmark 'component'");
        }
        var baseline = hasBaseline ? Optional.of(LastRelease.checkout()) : Optional.<Path>empty();
        var plan =
                new Benchmark.Plan(
                        runs,
                        Duration.ofMinutes(loadMinutes),
                        baseline,
                        new TimedProgress(System.err));
        var metrics = new ArrayList<Metric>();
        var failed = false;
        for (var benchmark : selected) {
            plan.progress().report("--- " + benchmark.name() + ": " + benchmark.description());
            try {
                metrics.addAll(benchmark.measurement().measure(plan));
            } catch (LabException e) {
                // Continue, because the remaining benchmarks are independent.
                failed = true;
                plan.progress().report(benchmark.name() + " FAILED: " + e.getMessage());
            }
        }
        var out = spec.commandLine().getOut();
        out.println(json ? MetricFormatter.json(metrics) : MetricFormatter.table(metrics));
        out.flush();
        return failed ? 1 : 0;
    }

    private List<Benchmark> selectedBenchmarks() {
        var knownNames = BENCHMARKS.stream().map(Benchmark::name).collect(Collectors.toSet());
        for (var name : selectedNames) {
            if (!knownNames.contains(name)) {
                throw new ParameterException(
                        spec.commandLine(), "unknown benchmark '" + name + "'");
            }
        }
        return BENCHMARKS.stream()
                .filter(benchmark ->
                        selectedNames.isEmpty() || selectedNames.contains(benchmark.name()))
                .toList();
    }
}
