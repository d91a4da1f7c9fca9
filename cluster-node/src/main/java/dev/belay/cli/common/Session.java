package dev.belay.cli.common;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.job.ProgressLine;
import java.io.BufferedReader;
import java.io.Console;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import tools.jackson.databind.JsonNode;

/**
 * The context of one command invocation: the API client, the output format and the output streams.
 */
public record Session(ApiClient client, boolean isJsonOutput, PrintWriter out, PrintWriter err) {
    private static final String STALE_DATA_WARNING =
            "NOT CURRENT: showing the last known state, because the node you are connected to has lost quorum or its disk is stalled. If belay server list shows that most nodes are reachable, run this command on one of them.";

    /** Prints the raw response if {@code --json} was given. Otherwise runs {@code textPrinter}. */
    public void print(ApiClient.Response response, Runnable textPrinter) {
        if (!response.isUpToDate()) {
            report(STALE_DATA_WARNING);
        }
        if (isJsonOutput) {
            out.println(response.text());
        } else {
            textPrinter.run();
        }
        out.flush();
    }

    public void printSummary(ApiClient.Response response, Supplier<String> line) {
        print(response, () -> println(line.get()));
    }

    public void printTable(ApiClient.Response response, String... columns) {
        print(response, () -> TextTable.print(out, response.body(), columns));
    }

    public void println(String line) {
        out.println(line);
    }

    /** Prints a line to stderr and flushes it. */
    public void report(String line) {
        err.println(line);
        err.flush();
    }

    /** Reports the warnings in a response's body on stderr. */
    public void reportWarnings(JsonNode body) {
        body.path("warnings").forEach(warning -> report("WARNING: " + warning.asString("")));
    }

    public void report(Duration elapsed, String line) {
        report("%5.1f s  %s".formatted(elapsed.toMillis() / 1000.0, line));
    }

    /**
     * Starts a long-running operation, and reports its progress and warnings on stderr.
     *
     * @return the final progress update, or empty if the connection closed early
     */
    public Optional<ProgressLine> followProgress(
            String method, String path, String label, String warningPrefix, String failurePrefix)
            throws IOException, InterruptedException {
        try (var lines = client.openStream(method, path)) {
            return followProgress(lines, label, warningPrefix, failurePrefix);
        }
    }

    public Optional<ProgressLine> followProgress(
            BufferedReader lines, String label, String warningPrefix, String failurePrefix)
            throws IOException {
        var printer = new ProgressPrinter(text -> report(label + ": " + text));
        for (var line = lines.readLine(); line != null; line = lines.readLine()) {
            var update = ProgressLine.parse(line);
            if (update.error().isPresent()) {
                throw new CliException(failurePrefix + update.error().get(), "");
            }
            update.warning().ifPresent(text -> err.println(warningPrefix + text));
            if (update.done()) {
                return Optional.of(update);
            }
            if (update.warning().isEmpty()) {
                printer.print(update);
            }
        }
        return Optional.empty();
    }

    /**
     * Behaves like {@link #followProgress}, but fails if the connection closes before the operation
     * finishes.
     */
    public ProgressLine followToCompletion(BufferedReader lines, String label) throws IOException {
        try (lines) {
            return followProgress(lines, label, "WARNING: ", "")
                    .orElseThrow(() ->
                            new CliException(
                                    "Lost the connection before the operation finished.",
                                    "Check its state: belay tasks"));
        }
    }

    /** Follows an isolated boot, which ends with the connection. Throws unless it passes. */
    public ProgressLine runTest(String path) throws InterruptedException {
        try {
            return followToCompletion(client.openStream("POST", path), "testing");
        } catch (IOException e) {
            throw new CliException(
                    "Lost the connection, which canceled the test: " + e.getMessage(),
                    "Try again.");
        }
    }

    /** Prompts the user, and throws unless the user answers yes. */
    public void requireConfirmation(String question) {
        if (!isConfirmed(question)) {
            throw new CliException(
                    terminal().isEmpty()
                            ? question + " Nothing was changed."
                            : "Nothing was changed.",
                    "To confirm without a prompt, add --yes.");
        }
    }

    /** Asks the user, and returns false if there is no terminal. */
    public static boolean isConfirmed(String question) {
        return terminal()
                .map(console -> console.readLine("%s [y/N] ", question))
                .filter(input -> input.strip().matches("(?i)y|yes"))
                .isPresent();
    }

    public static boolean hasTerminal() {
        return terminal().isPresent();
    }

    private static Optional<Console> terminal() {
        return Optional.ofNullable(System.console()).filter(Console::isTerminal);
    }
}
