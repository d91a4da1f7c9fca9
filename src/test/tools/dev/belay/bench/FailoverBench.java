package dev.belay.bench;

import dev.belay.lab.Elapsed;
import dev.belay.lab.LabException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code belay bench failover}. */
@Command(
        name = "failover",
        mixinStandardHelpOptions = true,
        description = {
            "Measure failover times and idle resource usage in a lab of two servers and a witness.",
            "A full run takes 90 minutes. Run it on an idle machine.",
            "Names for --only: server, server-fenced, processes, processes-fenced, client, qemu, node,",
            "lockstep, lockstep-processes, lockstep-server, lockstep-server-led, lockstep-cut,",
            "lockstep-pause, component, mirrored-write, maintenance, load, rest, start, journal."
        })
final class FailoverBench implements Callable<Integer> {
    private static final List<Benchmark> ALL =
            List.of(
                    new Benchmark("start", "lab up", Quiet::start),
                    new Benchmark("rest", "idle nodes", Quiet::rest),
                    new Benchmark("qemu", "QEMU killed", ProcessLoss::qemu),
                    new Benchmark("node", "node process killed", ProcessLoss::node),
                    new Benchmark("server", "power cut", ServerLoss::powerCut),
                    new Benchmark(
                            "server-fenced",
                            "power cut, with fence agent",
                            ServerLoss::powerCutFenced),
                    new Benchmark("processes", "all processes killed", ServerLoss::processes),
                    new Benchmark(
                            "processes-fenced",
                            "all processes killed, with fence agent",
                            ServerLoss::processesFenced),
                    new Benchmark("client", "power cut, seen by a client", ServerLoss::client),
                    lockstep("lockstep", LockstepFault.QEMU),
                    lockstep("lockstep-processes", LockstepFault.PROCESSES),
                    lockstep("lockstep-server", LockstepFault.POWER_CUT),
                    new Benchmark(
                            "lockstep-server-led",
                            "in lockstep: power cut on the primary's server while it is the Raft leader",
                            LockstepLoss.ofTheLeader(LockstepFault.POWER_CUT)),
                    lockstep("lockstep-cut", LockstepFault.CUT),
                    lockstep("lockstep-pause", LockstepFault.PAUSE),
                    new Benchmark("component", "disk or uplink failure", PartLoss::figures),
                    new Benchmark(
                            "mirrored-write",
                            "write latency with and without mirroring",
                            PartLoss::cost),
                    new Benchmark("maintenance", "server evacuation", ServerEmptied::figures),
                    new Benchmark("journal", "cluster log write", JournalBench::figures),
                    new Benchmark("load", "two busy cores", Quiet::load));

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
            description = "Duration of the CPU load test (default: ${DEFAULT-VALUE}).")
    private int minutes;

    @Option(
            names = "--only",
            paramLabel = "NAME",
            split = ",",
            description = "Comma-separated list of benchmarks to run.")
    private List<String> only = List.of();

    @Option(names = "--json", description = "Print the results as JSON, including all samples.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    private static Benchmark lockstep(String name, LockstepFault fault) {
        return new Benchmark(name, "in lockstep: " + fault.words(), LockstepLoss.of(fault));
    }

    @Override
    public Integer call() {
        if (runs < 1 || minutes < 1) {
            throw new ParameterException(
                    spec.commandLine(), "--runs and --minutes must be at least 1");
        }
        var chosen = chosen();
        var plan = new Benchmark.Plan(runs, Duration.ofMinutes(minutes), new Elapsed(System.err));
        var figures = new ArrayList<Figure>();
        var failed = false;
        for (var benchmark : chosen) {
            plan.progress().say("--- " + benchmark.name() + ": " + benchmark.what());
            try {
                figures.addAll(benchmark.measurement().take(plan));
            } catch (LabException e) {
                // The others may still tell something.
                failed = true;
                plan.progress().say(benchmark.name() + " FAILED: " + e.getMessage());
            }
        }
        var out = spec.commandLine().getOut();
        out.println(json ? Figures.json(figures) : Figures.table(figures));
        out.flush();
        return failed ? 1 : 0;
    }

    private List<Benchmark> chosen() {
        var names = ALL.stream().map(Benchmark::name).collect(Collectors.toSet());
        for (var name : only) {
            if (!names.contains(name)) {
                throw new ParameterException(
                        spec.commandLine(), "unknown benchmark '" + name + "'");
            }
        }
        return ALL.stream()
                .filter(benchmark -> only.isEmpty() || only.contains(benchmark.name()))
                .toList();
    }
}
