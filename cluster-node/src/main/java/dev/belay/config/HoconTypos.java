package dev.belay.config;

import dev.belay.config.HoconTokens.Kind;
import dev.belay.config.HoconTokens.Token;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Slips of the pen in a text in HOCON. Some its reader takes for something else without a word: a
 * password ends at its {@code #}. Others it refuses, with words that do not help.
 */
final class HoconTypos {
    /** What is no comment's beginning even with a {@code #} right behind it. */
    private static final Pattern PLAIN = Pattern.compile("[0-9]+[a-z]*|true|false|on|off|yes|no");

    /** These mean something to HOCON, or may one day. */
    private static final Pattern RESERVED = Pattern.compile("[?!@*&\\\\^`]|\\$(?!\\{)");

    private static final Pattern NUMBER = Pattern.compile("[0-9.]+");

    /** How people, other formats and word processors begin a text; and how it then ends. */
    private static final String QUOTES = "'‘“„«";

    private static final String ENDS = "'’”“»";

    /** Not UTF-8, as Java's reader shows it. */
    private static final char NO_LETTER = '\uFFFD';

    /**
     * A brace or bracket that is open.
     *
     * @param key the setting whose value it begins
     */
    private record Open(String sign, int line, String key) {
        boolean isList() {
            return sign.equals("[");
        }
    }

    private final ConfigErrors misread = new ConfigErrors("");
    private final ConfigErrors refused = new ConfigErrors("");
    private final Deque<Open> open = new ArrayDeque<>();
    private final List<Token> words = new ArrayList<>();
    private String key = "";
    private boolean isValue;

    /** That of the sign which begins the value. */
    private int valueLine;

    private HoconTypos() {}

    /** What HOCON reads as something else than was meant. */
    static void misread(String text, ConfigErrors mistakes) {
        var slips = new HoconTypos();
        slips.read(text);
        mistakes.addAll(slips.misread);
    }

    /** Why HOCON cannot read this text, as far as that can be told; it was refused already. */
    static void refused(String text, ConfigErrors mistakes) {
        var slips = new HoconTypos();
        slips.read(text);
        mistakes.addAll(slips.misread);
        mistakes.addAll(slips.refused);
    }

    private void read(String text) {
        for (var token : HoconTokens.of(text)) {
            switch (token.kind()) {
                case WORD, QUOTED -> words.add(token);
                case UNCLOSED -> {
                    refused.add(token.line(), "missing closing double quote");
                    words.add(token);
                }
                case COMMENT -> comment(token);
                case LINE_END -> end();
                case SIGN -> sign(token);
            }
        }
        end();
        // A comment or a text that was begun by mistake takes the rest of its line, braces too.
        if (!open.isEmpty() && refused.isEmpty() && misread.isEmpty()) {
            refused.add(open.peek().line(), "unclosed %s".formatted(open.peek().sign()));
        }
    }

    private void sign(Token token) {
        switch (token.text()) {
            case "{", "[" -> open(token);
            case "}", "]" -> close(token);
            case "," -> end();
            default -> separate(token);
        }
    }

    private void open(Token token) {
        boolean isInObject = !open.isEmpty() && !open.peek().isList();
        if (isInObject && !isValue && words.isEmpty()) {
            refused.add(open.pop().line(), "unclosed {");
        } else if (open.isEmpty() && !isValue && token.is("[")) {
            refused.add(token.line(), "unexpected [; all settings must be inside belay { … }");
        }
        open.push(new Open(token.text(), token.line(), isValue ? key : joined()));
        next();
    }

    private void close(Token token) {
        if (isValue && words.isEmpty()) {
            refused.add(valueLine, noValue());
        }
        end();
        boolean isList = token.is("]");
        if (open.isEmpty()) {
            refused.add(token.line(), "unmatched %s".formatted(token.text()));
            return;
        }
        if (open.peek().isList() != isList) {
            refused.add(open.peek().line(), "unclosed %s".formatted(open.peek().sign()));
            open.pop();
        }
        open.poll();
        next();
    }

    /** An equals sign or a colon: what was before it is a key. */
    private void separate(Token token) {
        if (!isValue) {
            key = joined();
            words.clear();
            isValue = true;
            valueLine = token.line();
            return;
        }
        if (!words.isEmpty() && words.getFirst().line() > valueLine) {
            // That is the next setting, which HOCON takes for this one's value.
            refused.add(valueLine, noValue());
            isValue = false;
            separate(token);
            return;
        }
        var last = words.isEmpty() ? token : words.getLast();
        if (words.size() > 1 && !last.touches()) {
            refused.add(token.line(), "missing comma before '%s'".formatted(last.text()));
            words.removeLast();
            value();
            key = last.text();
            words.clear();
        } else {
            refused.add(token.line(), quote("it contains " + token.text()));
            words.add(token);
        }
    }

    private void comment(Token token) {
        var last = words.isEmpty() ? token : words.getLast();
        boolean isPlain = PLAIN.matcher(last.text()).matches() && !isOption();
        if (isText() && token.touches() && last.kind() == Kind.WORD && !isPlain) {
            misread.add(
                    token.line(),
                    quote(
                            "otherwise %s starts a comment"
                                    .formatted(token.text().startsWith("#") ? "#" : "//")));
        }
    }

    /** Ends a setting or an element of a list. */
    private void end() {
        if (isText()) {
            if (words.isEmpty()) {
                // It may stand in the next line.
                return;
            }
            value();
        } else if (!words.isEmpty() && !words.getFirst().text().equals("include")) {
            refused.add(words.getFirst().line(), noSetting());
        }
        next();
    }

    /** The rest of the line may be a password, and is not shown. */
    private String noSetting() {
        var first = words.getFirst().text();
        return NUMBER.matcher(first).matches()
                ? "unexpected %s after a comma; numbers cannot contain commas".formatted(first)
                : "missing equals sign after '%s'".formatted(first);
    }

    private String noValue() {
        return "'%s' has no value. If the value contains # or //, put it in double quotes; if nested settings follow, put them in braces"
                .formatted(key);
    }

    private void value() {
        if (words.isEmpty()) {
            return;
        }
        var first = words.getFirst();
        var last = words.getLast();
        if (first.kind() == Kind.WORD
                && last.kind() == Kind.WORD
                && isQuoted(first.text(), last.text())) {
            misread.add(first.line(), quote("other quotation marks become part of the value"));
        }
        for (var word : words) {
            if (word.text().indexOf(NO_LETTER) >= 0) {
                misread.add(
                        word.line(),
                        "the value of '%s' is not valid UTF-8. Save the file as UTF-8"
                                .formatted(key));
            }
            var reserved = RESERVED.matcher(word.text());
            if (word.kind() == Kind.WORD && reserved.find()) {
                refused.add(word.line(), quote("it contains " + reserved.group()));
            }
        }
    }

    private static boolean isQuoted(String first, String last) {
        return QUOTES.indexOf(first.charAt(0)) >= 0
                && ENDS.indexOf(last.charAt(last.length() - 1)) >= 0;
    }

    /** The value itself may be a password, and is not shown. */
    private String quote(String why) {
        return "put the value of '%s' in double quotes: %s".formatted(key, why);
    }

    /** Whether words that come now are a value. */
    private boolean isText() {
        return isValue || (!open.isEmpty() && open.peek().isList());
    }

    /** Whether it is for a fence agent's program, which gets each value as it is. */
    private boolean isOption() {
        return key.contains("options.")
                || open.stream().anyMatch(one -> one.key().endsWith("options"));
    }

    private String joined() {
        return String.join(" ", words.stream().map(Token::text).toList());
    }

    private void next() {
        words.clear();
        isValue = false;
        if (!open.isEmpty() && open.peek().isList()) {
            key = open.peek().key();
        }
    }
}
