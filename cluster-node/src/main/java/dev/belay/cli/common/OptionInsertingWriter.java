package dev.belay.cli.common;

import java.io.PrintWriter;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.core.io.JsonStringEncoder;

/**
 * Adds the user's connection options to the {@code belay} commands in lines printed with {@link
 * #println(String)}. A user who copies a suggested command then connects to the same cluster.
 */
final class OptionInsertingWriter extends PrintWriter {
    /**
     * Omits the commands that work on local files and take no connection options, and those for
     * another site, which follow "there: ".
     */
    private static final Pattern COMMAND =
            Pattern.compile(
                    "(?<!there: )\\bbelay (vm|site(?! add)|server|disarm|arm|events|update|user|token|status|what-if|drill|image|cluster(?! recover| set-address)|backup(?! offsite)|alert|tasks|spread)\\b");

    /** Matches the only JSON field that is rewritten. */
    private static final Pattern EXPLANATION =
            Pattern.compile("\"explanation\"\\s*:\\s*\"(?:[^\"\\\\]|\\\\.)*+\"");

    private final String replacement;
    private final boolean isJsonOutput;

    /**
     * Creates a writer that inserts {@code connectionOptions}, in which each option must be
     * preceded by a space.
     */
    OptionInsertingWriter(PrintWriter out, String connectionOptions, boolean isJsonOutput) {
        super(out);
        var escapedOptions =
                isJsonOutput
                        ? new String(
                                JsonStringEncoder.getInstance().quoteAsCharArray(connectionOptions))
                        : connectionOptions;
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
