package dev.belay.cli;

import dev.belay.http.TestNode;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Runs commands against a {@link TestNode}, and keeps the output of the last one. */
public final class TestCli {
    @Command(name = "belay", mixinStandardHelpOptions = true, scope = CommandLine.ScopeType.INHERIT)
    private static final class RootCommand {}

    private final TestNode node;
    private StringWriter out = new StringWriter();
    private StringWriter err = new StringWriter();

    public TestCli(TestNode node) {
        this.node = node;
    }

    /** Builds only the command that the arguments name, because building all is slow. */
    public static CommandLine parser(Map<String, String> environment, String... args) {
        var all = CliCommands.candidates(name -> Optional.ofNullable(environment.get(name)));
        var firstWord = args.length > 0 ? args[0] : "";
        var named = all.stream().filter(command -> nameOf(command).equals(firstWord)).toList();
        var commandLine = new CommandLine(new RootCommand());
        for (var command : named.isEmpty() ? all : named) {
            commandLine.addSubcommand(CliCommands.forArguments(command, args));
        }
        return CliCommands.withConciseErrors(commandLine);
    }

    private static String nameOf(Object command) {
        return command.getClass().getAnnotation(Command.class).name();
    }

    public int run(String args) {
        out = new StringWriter();
        err = new StringWriter();
        var words = CliCommands.expandAliases(args.split(" "));
        return parser(Map.of("BELAY_API", node.uri().toString()), words)
                .setOut(new PrintWriter(out))
                .setErr(new PrintWriter(err))
                .execute(words);
    }

    /** Returns the output of a command that must succeed. */
    public String output(String args) {
        if (run(args) != 0) {
            throw new AssertionError(args + " failed: " + err);
        }
        return out();
    }

    public String out() {
        return out.toString();
    }

    public String err() {
        return err.toString();
    }
}
