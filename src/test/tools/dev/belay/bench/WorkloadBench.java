package dev.belay.bench;

import dev.belay.lab.Elapsed;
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

/** {@code belay bench workload}. */
@Command(
        name = "workload",
        mixinStandardHelpOptions = true,
        description = {
            "Measures real programs at levels RESTART and SYSTEM: nginx, PostgreSQL, OpenSSH and Samba in one",
            "VM, on a lab of two servers and a witness. At the end a server loses its power under load.",
            "Takes ten minutes, and some more when it makes the guest; run it on a machine that does",
            "nothing else.",
            "Names for --only: http, http-100k, https, https-new, database-read, database, ssh, ssh-key,",
            "scp, smb, power-cut."
        })
final class WorkloadBench implements Callable<Integer> {
    private static final String POWER_CUT = "power-cut";

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "4",
            description = "How long each measurement takes (default: ${DEFAULT-VALUE}).")
    private int seconds;

    @Option(
            names = "--only",
            paramLabel = "NAME",
            split = ",",
            description = "Measure only these, names separated by commas.")
    private List<String> only = List.of();

    @Option(names = "--json", description = "Print the figures as JSON, with every value.")
    private boolean json;

    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        if (seconds < 1) {
            throw refused("--seconds takes a number from 1 on");
        }
        var unknown = new HashSet<>(only);
        unknown.remove(POWER_CUT);
        Stream.of(Workload.values()).map(Workload::word).forEach(unknown::remove);
        if (!unknown.isEmpty()) {
            throw refused("there is no '" + unknown.iterator().next() + "' to measure");
        }
        var progress = new Elapsed(System.err);
        var works = Stream.of(Workload.values()).filter(work -> isChosen(work.word())).toList();
        var figures =
                Workloads.measure(
                        new Workloads.Plan(
                                works, isChosen(POWER_CUT), Duration.ofSeconds(seconds), progress));
        var out = spec.commandLine().getOut();
        out.println(json ? figures.json() : figures.table());
        out.flush();
        return figures.failed() > 0 ? 1 : 0;
    }

    private boolean isChosen(String name) {
        return only.isEmpty() || only.contains(name);
    }

    private ParameterException refused(String why) {
        return new ParameterException(spec.commandLine(), why);
    }
}
