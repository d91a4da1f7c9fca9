package dev.belay.cli;

import dev.belay.http.TestNode;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** Runs commands against a {@link TestNode}, and keeps the output of the last one. */
public final class TestCli {
    @Command(name = "belay")
    private static final class RootCommand {}

    private final TestNode node;
    private StringWriter out = new StringWriter();
    private StringWriter err = new StringWriter();

    public TestCli(TestNode node) {
        this.node = node;
    }

    public int run(String args) {
        out = new StringWriter();
        err = new StringWriter();
        var commandLine = new CommandLine(new RootCommand());
        CliCommands.all(name ->
                        Optional.of(node.uri().toString()).filter(_ -> name.equals("BELAY_API")))
                .forEach(commandLine::addSubcommand);
        commandLine.setOut(new PrintWriter(out)).setErr(new PrintWriter(err));
        return CliCommands.withConciseErrors(commandLine)
                .execute(CliCommands.expandAliases(args.split(" ")));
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
