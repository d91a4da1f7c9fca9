package dev.belay;

import dev.belay.cli.CliCommands;
import dev.belay.doctor.DoctorCommand;
import dev.belay.lab.Demo;
import dev.belay.lab.LabCommand;
import dev.belay.node.NodeCommand;
import dev.belay.setup.InitCommand;
import dev.belay.setup.JoinCommand;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Where the launcher enters: {@code belay <command> …}. */
@Command(name = "belay", mixinStandardHelpOptions = true, scope = CommandLine.ScopeType.INHERIT)
public final class Main {
    private Main() {}

    public static void main(String[] rawArgs) {
        var args =
                rawArgs.length > 1 && rawArgs[1].equals("--config") ? rawArgs : CliCommands.expandAliases(rawArgs);
        // A node that has died is missed, so it starts without the other commands being put
        // together.
        if (args.length > 0 && args[0].equals("node")) {
            if (Runtime.getRuntime().availableProcessors() == 1) {
                // API handlers can occupy one carrier thread, and the cluster log needs another.
                System.setProperty("jdk.virtualThreadScheduler.parallelism", "2");
            }
            // Supervisors write just these words, which need no parser either.
            if (args.length == 3 && args[1].equals("--config")) {
                System.exit(NodeCommand.run(Path.of(args[2])));
            }
            System.exit(
                    withVersion(new CommandLine(new NodeCommand()).setCommandName("belay node"))
                            .execute(Arrays.copyOfRange(args, 1, args.length)));
        }
        System.exit(
                CliCommands.withConciseErrors(LabCommand.withErrorHandler(commandLine(args)))
                        .execute(LabCommand.hoistCommonOptions(args)));
    }

    /** The command line for these words; without any, the one with all commands. */
    static CommandLine commandLine(String... args) {
        var commandLine = new CommandLine(new Main()).setCaseInsensitiveEnumValuesAllowed(true);
        commands(args).forEach(commandLine::addSubcommand);
        return withVersion(commandLine);
    }

    /**
     * Only the command that is meant, if that is clear: to put all together takes longer than most
     * run.
     */
    private static List<Object> commands(String[] args) {
        var allCommands = new ArrayList<>(List.of(new LabCommand(), new Demo(), new NodeCommand()));
        allCommands.add(new DoctorCommand());
        allCommands.add(new InitCommand());
        allCommands.add(new JoinCommand());
        allCommands.addAll(CliCommands.all());
        var matching = allCommands.stream().filter(command -> isSelected(command, args)).toList();
        return matching.isEmpty() ? allCommands : matching;
    }

    private static boolean isSelected(Object command, String[] args) {
        return args.length > 0
                && command.getClass().getAnnotation(Command.class).name().equals(args[0]);
    }

    /** Lets {@code --version} of every command tell which Belay this is. */
    private static CommandLine withVersion(CommandLine commandLine) {
        commandLine.getCommandSpec()
                .version("belay " + Main.class.getPackage().getImplementationVersion());
        commandLine.getSubcommands().values().forEach(Main::withVersion);
        return commandLine;
    }
}
