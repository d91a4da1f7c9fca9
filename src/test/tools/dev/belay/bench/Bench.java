package dev.belay.bench;

import dev.belay.lab.LabCommand;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The entry point of {@code belay bench}. */
@Command(
        name = "belay bench",
        mixinStandardHelpOptions = true,
        description =
                "Benchmark Belay on this machine. All benchmarks except scale and serialization require root.",
        subcommands = {
            FailoverBench.class,
            AgeBench.class,
            LeakBench.class,
            BusyBench.class,
            CostBench.class,
            DiskBench.class,
            ImportBench.class,
            LinkBench.class,
            RestoreBench.class,
            ScaleBench.class,
            SerializationBench.class,
            SiteBench.class,
            StorageBench.class,
            WorkloadBench.class
        })
public final class Bench implements Runnable {
    @Spec private CommandSpec spec = CommandSpec.create();

    private Bench() {}

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "Missing benchmark name");
    }

    public static void main(String[] args) {
        System.exit(LabCommand.withErrorHandler(new CommandLine(new Bench())).execute(args));
    }
}
