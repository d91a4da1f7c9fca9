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

    public static void main(String[] typed) {
        var words =
                typed.length > 1 && typed[1].equals("--config") ? typed : CliCommands.usual(typed);
        // A node that has died is missed, so it starts without the other commands being put
        // together.
        if (words.length > 0 && words[0].equals("node")) {
            if (Runtime.getRuntime().availableProcessors() == 1) {
                // API handlers can occupy one carrier thread, and the cluster log needs another.
                System.setProperty("jdk.virtualThreadScheduler.parallelism", "2");
            }
            // Supervisors write just these words, which need no parser either.
            if (words.length == 3 && words[1].equals("--config")) {
                System.exit(NodeCommand.run(Path.of(words[2])));
            }
            System.exit(
                    versioned(new CommandLine(new NodeCommand()).setCommandName("belay node"))
                            .execute(Arrays.copyOfRange(words, 1, words.length)));
        }
        System.exit(
                CliCommands.plainErrors(LabCommand.plainErrors(line(words)))
                        .execute(LabCommand.inOrder(words)));
    }

    /** The command line for these words; without any, the one with all commands. */
    static CommandLine line(String... words) {
        var line = new CommandLine(new Main()).setCaseInsensitiveEnumValuesAllowed(true);
        commands(words).forEach(line::addSubcommand);
        return versioned(line);
    }

    /**
     * Only the command that is meant, if that is clear: to put all together takes longer than most
     * run.
     */
    private static List<Object> commands(String[] words) {
        var all = new ArrayList<>(List.of(new LabCommand(), new Demo(), new NodeCommand()));
        all.add(new DoctorCommand());
        all.add(new InitCommand());
        all.add(new JoinCommand());
        all.addAll(CliCommands.all());
        var meant = all.stream().filter(command -> isNamed(command, words)).toList();
        return meant.isEmpty() ? all : meant;
    }

    private static boolean isNamed(Object command, String[] words) {
        return words.length > 0
                && command.getClass().getAnnotation(Command.class).name().equals(words[0]);
    }

    /** Lets {@code --version} of every command tell which Belay this is. */
    private static CommandLine versioned(CommandLine line) {
        line.getCommandSpec()
                .version("belay " + Main.class.getPackage().getImplementationVersion());
        line.getSubcommands().values().forEach(Main::versioned);
        return line;
    }
}
