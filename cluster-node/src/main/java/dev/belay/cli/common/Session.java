package dev.belay.cli.common;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.job.Progress;
import java.io.BufferedReader;
import java.io.Console;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;

/** A run of a command: the API that it asks, and where it prints. */
public record Session(ApiClient client, boolean json, PrintWriter out, PrintWriter err) {
    private static final String NOT_CURRENT =
            "NOT CURRENT: showing the last known state, because the queried node has lost quorum or its disk is stalled. If belay server list shows that most nodes are reachable, run this command on one of them.";

    /** Prints the answer itself with {@code --json}, {@code readable} otherwise. */
    public void print(ApiClient.Answer answer, Runnable readable) {
        if (!answer.current()) {
            report(NOT_CURRENT);
        }
        if (json) {
            out.println(answer.text());
        } else {
            readable.run();
        }
        out.flush();
    }

    /** Like {@link #print}, for one readable line. */
    public void printLine(ApiClient.Answer answer, Supplier<String> line) {
        print(answer, () -> println(line.get()));
    }

    /** Like {@link #print}, for a table of the answer's elements. */
    public void printTable(ApiClient.Answer answer, String... columns) {
        print(answer, () -> Table.print(out, answer.body(), columns));
    }

    public void println(String line) {
        out.println(line);
    }

    /** Prints a line on stderr at once. */
    public void report(String line) {
        err.println(line);
        err.flush();
    }

    public void report(Duration elapsed, String line) {
        report("%5.1f s  %s".formatted(elapsed.toMillis() / 1000.0, line));
    }

    /**
     * Starts a long operation, and reports its progress and warnings on stderr.
     *
     * @param warning the prefix of a warning
     * @param failure the prefix of the error, if the operation fails
     * @return the last line; empty if the connection ended before it
     */
    public Optional<Progress> follow(
            String method, String path, String name, String warning, String failure)
            throws IOException, InterruptedException {
        try (var lines = client.lines(method, path)) {
            return follow(lines, name, warning, failure);
        }
    }

    public Optional<Progress> follow(
            BufferedReader lines, String name, String warning, String failure) throws IOException {
        var printer = new ProgressPrinter(text -> report(name + ": " + text));
        for (var line = lines.readLine(); line != null; line = lines.readLine()) {
            var step = Progress.parse(line);
            if (step.error().isPresent()) {
                throw new CliException(failure + step.error().get(), "");
            }
            step.warning().ifPresent(text -> err.println(warning + text));
            if (step.done()) {
                return Optional.of(step);
            }
            if (step.warning().isEmpty()) {
                printer.print(step);
            }
        }
        return Optional.empty();
    }

    /** Like {@link #follow}, for an operation whose end must be seen. */
    public Progress finish(BufferedReader lines, String name) throws IOException {
        try (lines) {
            return follow(lines, name, "WARNING: ", "")
                    .orElseThrow(() ->
                            new CliException(
                                    "Lost the connection before the operation finished.",
                                    "Check its state: belay tasks"));
        }
    }

    /** Asks on the terminal, and fails unless the answer is yes. */
    public void confirm(String question) {
        var terminal = Optional.ofNullable(System.console()).filter(Console::isTerminal);
        if (terminal.map(console -> console.readLine("%s [y/N] ", question))
                .filter(answer -> answer.strip().matches("(?i)y|yes"))
                .isEmpty()) {
            throw new CliException(
                    terminal.isEmpty()
                            ? question + " Nothing was changed."
                            : "Nothing was changed.",
                    "To confirm without a prompt, add --yes.");
        }
    }
}
