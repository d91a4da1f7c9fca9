package dev.belay.lab;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ExitCode;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code belay lab …}: a thin shell around {@link Lab}. Exit codes: 0 done, 1 failed, 2 usage. */
@Command(
        name = "lab",
        description = {
            "Run a test cluster on this machine and inject faults into it.",
            "Each node is a JVM in its own network namespace. Requires root."
        },
        subcommands = {
            LifeCommands.Up.class,
            LifeCommands.StatusOf.class,
            LifeCommands.ListAll.class,
            FaultCommands.Kill.class,
            FaultCommands.ShutDown.class,
            FaultCommands.Crash.class,
            FaultCommands.Pause.class,
            FaultCommands.Resume.class,
            FaultCommands.Cut.class,
            FaultCommands.Heal.class,
            FaultCommands.Flap.class,
            FaultCommands.Clock.class,
            PartCommands.Fail.class,
            PartCommands.Repair.class,
            LifeCommands.Start.class,
            LabVmCommand.class,
            LifeCommands.Logs.class,
            LifeCommands.Down.class
        })
public final class LabCommand implements Runnable {
    @Spec private CommandSpec spec = CommandSpec.create();

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "Missing subcommand");
    }

    /**
     * Moves the options that all commands of a lab have before {@code --}. People write that for a
     * time below zero, and behind it every word would be a plain one.
     */
    public static String[] inOrder(String... words) {
        int end = List.of(words).indexOf("--");
        if (end < 0 || !words[0].equals("lab")) {
            return words;
        }
        var before = new ArrayList<>(List.of(words).subList(0, end));
        var after = new ArrayList<String>();
        for (int i = end + 1; i < words.length; i++) {
            boolean named = words[i].equals("--name") || words[i].equals("--lab");
            if (named && i + 1 < words.length) {
                before.add(words[i]);
                i++;
                before.add(words[i]);
            } else if (words[i].matches("--json|--(name|lab)=.*")) {
                before.add(words[i]);
            } else {
                after.add(words[i]);
            }
        }
        before.add("--");
        before.addAll(after);
        return before.toArray(String[]::new);
    }

    /**
     * Makes a command line print {@link LabException}s as one message and exit with 1, with 2 when
     * what was asked for cannot be. It is meant for the command line that this command is a part
     * of.
     */
    public static CommandLine plainErrors(CommandLine line) {
        return line.setExecutionExceptionHandler((problem, command, _) -> {
            if (!(problem instanceof LabException)) {
                throw problem;
            }
            command.getErr().println("belay: " + problem.getMessage());
            command.getErr().flush();
            return problem instanceof LabUsageException ? ExitCode.USAGE : ExitCode.SOFTWARE;
        });
    }
}
