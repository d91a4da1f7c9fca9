package dev.belay.cli.common;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import java.io.PrintWriter;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Adds the user's options to the commands that a text suggests, so that they ask the same nodes as
 * the command that prints it.
 */
final class OptionInsertingWriter extends PrintWriter {
    private static final Pattern COMMAND =
            Pattern.compile(
                    "\\bbelay (vm|server|disarm|arm|events|update|user|token|status|what-if|drill|image|cluster|alert|tasks|spread)\\b");

    /** The part of a JSON answer that may suggest commands. All else is printed as it is. */
    private static final Pattern EXPLANATION =
            Pattern.compile("\"explanation\"\\s*:\\s*\"(?:[^\"\\\\]|\\\\.)*+\"");

    private final String replacement;
    private final boolean json;

    /**
     * @param options those with which the user named the nodes, each after a space
     * @param json whether the API's own answers are printed
     */
    OptionInsertingWriter(PrintWriter out, String options, boolean json) {
        super(out);
        var escapedOptions =
                json ? new String(JsonStringEncoder.getInstance().quoteAsString(options)) : options;
        this.replacement = "belay $1" + Matcher.quoteReplacement(escapedOptions);
        this.json = json;
    }

    @Override
    public void println(String text) {
        super.println(
                json
                        ? EXPLANATION
                                .matcher(text)
                                .replaceAll(match -> Matcher.quoteReplacement(insertOptions(match.group())))
                        : insertOptions(text));
    }

    private String insertOptions(String text) {
        return COMMAND.matcher(text).replaceAll(replacement);
    }
}
