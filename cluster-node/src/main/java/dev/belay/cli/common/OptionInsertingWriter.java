package dev.belay.cli.common;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import java.io.PrintWriter;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Adds the user's connection options to each {@code belay} command that appears in the output. A
 * user who copies a suggested command then connects to the same cluster.
 */
final class OptionInsertingWriter extends PrintWriter {
    private static final Pattern COMMAND =
            Pattern.compile(
                    "\\bbelay (vm|server|disarm|arm|events|update|user|token|status|what-if|drill|image|cluster|alert|tasks|spread)\\b");

    /**
     * Matches the only JSON field that can contain suggested commands. Other fields must stay
     * unchanged.
     */
    private static final Pattern EXPLANATION =
            Pattern.compile("\"explanation\"\\s*:\\s*\"(?:[^\"\\\\]|\\\\.)*+\"");

    private final String replacement;
    private final boolean isJsonOutput;

    /**
     * Wraps a writer.
     *
     * @param connectionOptions the connection options, each preceded by a space
     * @param isJsonOutput whether the output consists of raw JSON responses
     */
    OptionInsertingWriter(PrintWriter out, String connectionOptions, boolean isJsonOutput) {
        super(out);
        var escapedOptions =
                isJsonOutput ? new String(JsonStringEncoder.getInstance().quoteAsString(connectionOptions)) : connectionOptions;
        this.replacement = "belay $1" + Matcher.quoteReplacement(escapedOptions);
        this.isJsonOutput = isJsonOutput;
    }

    @Override
    public void println(String text) {
        super.println(
                isJsonOutput
                        ? EXPLANATION
                                .matcher(text)
                                .replaceAll(match ->
                                        Matcher.quoteReplacement(insertOptions(match.group())))
                        : insertOptions(text));
    }

    private String insertOptions(String text) {
        return COMMAND.matcher(text).replaceAll(replacement);
    }
}
