package dev.belay.lab;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Implements {@code belay lab}, a thin wrapper around {@link Lab}. Exits with 0 on success, 1 on
 * failure and 2 on a usage error.
 */
@Command(
        name = "lab",
        description = {
            "Run a test cluster on this machine and inject faults into it.",
            "Each node is a JVM in its own network namespace. Requires root."
        },
        subcommands = {
            LifecycleCommands.Up.class,
            LifecycleCommands.ShowStatus.class,
            LifecycleCommands.ListLabs.class,
            FaultCommands.Kill.class,
            FaultCommands.ShutDown.class,
            FaultCommands.Crash.class,
            FaultCommands.Pause.class,
            FaultCommands.Resume.class,
            FaultCommands.Cut.class,
            FaultCommands.Heal.class,
            FaultCommands.Flap.class,
            FaultCommands.Switch.class,
            FaultCommands.ShiftClock.class,
            ComponentCommands.Fail.class,
            ComponentCommands.Repair.class,
            DamageCommand.class,
            LifecycleCommands.Start.class,
            LabVmCommand.class,
            LabSiteCommand.class,
            LifecycleCommands.Logs.class,
            LifecycleCommands.Down.class
        })
public final class LabCommand implements Runnable {
    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "Missing subcommand");
    }

    /**
     * Moves {@code --name}, {@code --lab} and {@code --json} in front of the {@code --} separator,
     * so that they are parsed as options. Users need the separator to pass a negative duration such
     * as {@code -1h}.
     */
    public static String[] hoistCommonOptions(String... args) {
        int separatorIndex = List.of(args).indexOf("--");
        if (separatorIndex < 0 || !args[0].equals("lab")) {
            return args;
        }
        var reordered = new ArrayList<>(List.of(args).subList(0, separatorIndex));
        var positionalArgs = new ArrayList<String>();
        for (int i = separatorIndex + 1; i < args.length; i++) {
            boolean isNameOption = args[i].equals("--name") || args[i].equals("--lab");
            if (isNameOption && i + 1 < args.length) {
                reordered.add(args[i]);
                i++;
                reordered.add(args[i]);
            } else if (args[i].matches("--json|--(name|lab)=.*")) {
                reordered.add(args[i]);
            } else {
                positionalArgs.add(args[i]);
            }
        }
        reordered.add("--");
        reordered.addAll(positionalArgs);
        return reordered.toArray(String[]::new);
    }

    /** Installs a handler that prints a {@link LabException} without a stack trace. */
    public static CommandLine withErrorHandler(CommandLine commandLine) {
        return commandLine.setExecutionExceptionHandler((error, command, _) -> {
            if (!(error instanceof LabException)) {
                throw error;
            }
            command.getErr().println("belay: " + error.getMessage());
            command.getErr().flush();
            return error instanceof LabUsageException ? ExitCode.USAGE : ExitCode.SOFTWARE;
        });
    }
}
