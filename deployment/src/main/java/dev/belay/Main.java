package dev.belay;

import dev.belay.cli.CliCommands;
import dev.belay.cli.client.ApiClient;
import dev.belay.doctor.DoctorCommand;
import dev.belay.doctor.ReportCommand;
import dev.belay.lab.Demo;
import dev.belay.lab.LabCommand;
import dev.belay.node.NodeCommand;
import dev.belay.os.Threads;
import dev.belay.setup.InitCommand;
import dev.belay.setup.JoinCommand;
import dev.belay.setup.RecoverCommand;
import dev.belay.setup.SetAddressCommand;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** The entry point of {@code belay <command> …}. */
@Command(name = "belay", mixinStandardHelpOptions = true, scope = CommandLine.ScopeType.INHERIT)
public final class Main {
    private Main() {}

    public static void main(String[] rawArgs) {
        var args =
                rawArgs.length > 1 && rawArgs[1].equals("--config")
                        ? rawArgs
                        : CliCommands.expandAliases(rawArgs);
        // Build the argument parser only for "belay node", so that a crashed node restarts quickly.
        if (args.length > 0 && args[0].equals("node")) {
            if (Runtime.getRuntime().availableProcessors() == 1) {
                // API handlers can occupy one carrier thread, and the cluster log needs another.
                System.setProperty("jdk.virtualThreadScheduler.parallelism", "2");
            }
            // The node's service always runs "node --config FILE", which needs no parser at all.
            if (args.length == 3 && args[1].equals("--config")) {
                System.exit(NodeCommand.run(Path.of(args[2])));
            }
            System.exit(
                    withVersion(new CommandLine(new NodeCommand()).setCommandName("belay node"))
                            .execute(Arrays.copyOfRange(args, 1, args.length)));
        }
        // Searching all jars for Groovy and loading unused converters would delay every command.
        System.setProperty("picocli.disable.closures", "true");
        System.setProperty("picocli.converters.excludes", "java\\.sql\\..*");
        Threads.daemon("warm-up").start(ApiClient::warmUp);
        System.exit(
                CliCommands.withConciseErrors(LabCommand.withErrorHandler(commandLine(args)))
                        .execute(LabCommand.hoistCommonOptions(args)));
    }

    /**
     * Builds a parser for the command in {@code args}. Without arguments, the parser covers all
     * commands.
     */
    static CommandLine commandLine(String... args) {
        var commandLine = new CommandLine(new Main()).setCaseInsensitiveEnumValuesAllowed(true);
        selectCommands(args)
                .forEach(command ->
                        commandLine.addSubcommand(CliCommands.forArguments(command, args)));
        // These two work on the node's files, which the API client's package must not depend on.
        var cluster = commandLine.getSubcommands().get("cluster");
        if (cluster != null) {
            cluster.addSubcommand(new RecoverCommand()).addSubcommand(new SetAddressCommand());
        }
        return withVersion(commandLine);
    }

    /**
     * Returns only the selected command, or all commands if none is selected. Building the parsers
     * for all commands takes longer than running a typical command.
     */
    private static List<Object> selectCommands(String[] args) {
        var allCommands = new ArrayList<>(List.of(new LabCommand(), new Demo(), new NodeCommand()));
        allCommands.add(new DoctorCommand());
        allCommands.add(new ReportCommand());
        allCommands.add(new InitCommand());
        allCommands.add(new JoinCommand());
        allCommands.addAll(CliCommands.candidates());
        var matching = allCommands.stream().filter(command -> isSelected(command, args)).toList();
        return matching.isEmpty() ? allCommands : matching;
    }

    private static boolean isSelected(Object command, String[] args) {
        return args.length > 0
                && command.getClass().getAnnotation(Command.class).name().equals(args[0]);
    }

    private static CommandLine withVersion(CommandLine commandLine) {
        commandLine
                .getCommandSpec()
                .version("belay " + Main.class.getPackage().getImplementationVersion());
        commandLine.getSubcommands().values().forEach(Main::withVersion);
        return commandLine;
    }
}
