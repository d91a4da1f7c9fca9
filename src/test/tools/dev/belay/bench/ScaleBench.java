package dev.belay.bench;

import dev.belay.bench.scale.Scale;
import dev.belay.lab.Elapsed;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code belay bench scale}. */
@Command(
        name = "scale",
        mixinStandardHelpOptions = true,
        description = {
            "Measures what grows with the number of VMs, on two servers and a witness on this machine.",
            "Their hypervisor is simulated: no guest runs, and everything else is real. 200 VMs run at most,",
            "the others are stopped. Nothing may grow faster than the number of VMs: that is the bar.",
            "Takes about ten minutes; run it on a machine that does nothing else. Needs no root."
        })
final class ScaleBench implements Callable<Integer> {
    private static final int MOST_VMS = 5000;

    @Option(
            names = "--vms",
            paramLabel = "N",
            split = ",",
            defaultValue = "10,100,1000,5000",
            description =
                    "Numbers of VMs, each in a cluster of its own (default: ${DEFAULT-VALUE}).")
    private List<Integer> vms = List.of();

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "30",
            description = "How long nodes are watched at rest (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(names = "--json", description = "Print the figures as JSON, with every value.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        if (seconds < 1 || vms.stream().anyMatch(n -> n < 1 || n > MOST_VMS)) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--seconds takes a number from 1 on, and --vms numbers from 1 to " + MOST_VMS);
        }
        var progress = new Elapsed(System.err);
        var figures =
                ScaleFigures.of(
                        vms.stream()
                                .sorted()
                                .distinct()
                                .map(n ->
                                        Scale.measure(
                                                new Scale.Plan(
                                                        n,
                                                        Duration.ofSeconds(seconds),
                                                        Map.of(),
                                                        progress::say)))
                                .toList());
        var out = spec.commandLine().getOut();
        out.println(json ? Figures.json(figures) : Figures.table(figures));
        out.flush();
        return 0;
    }
}
