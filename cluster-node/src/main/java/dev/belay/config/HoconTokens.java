package dev.belay.config;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The words and signs of a text in HOCON, as they were typed. HOCON's own reader shows only what it
 * has made of them.
 */
final class HoconTokens {
    enum Kind {
        WORD,
        QUOTED_STRING,
        /** Text with a double quote in front of it and none behind it. */
        UNCLOSED_STRING,
        SYMBOL,
        COMMENT,
        LINE_END
    }

    /**
     * @param text without its double quotes
     * @param isAdjacent whether nothing is between it and the token before it
     */
    record Token(Kind kind, String text, int line, boolean isAdjacent) {
        boolean isSymbol(String symbol) {
            return kind == Kind.SYMBOL && text.equals(symbol);
        }
    }

    /** The groups are numbered as the kinds are; what is in none of them is a blank. */
    private static final Pattern TOKEN =
            Pattern.compile(
                    """
                    ((?:\\$\\{[^}\\n]*+\\}|/(?!/)|\\+(?!=)|[^\\s\\uFEFF\\u00A0"{}\\[\\]=:,#/+])++)\
                    |("{3}(?s:.*?)"{3,}|"(?:[^"\\\\\\n]++|\\\\.)*+")\
                    |("[^\\n]*)\
                    |(\\+=|[{}\\[\\]=:,])\
                    |((?:\\#|//)[^\\n]*)\
                    |(\\n)\
                    |[\\s\\uFEFF\\u00A0]\
                    """);

    private HoconTokens() {}

    static List<Token> tokenize(String text) {
        var tokens = new ArrayList<Token>();
        var matcher = TOKEN.matcher(text);
        int line = 1;
        boolean isAdjacent = false;
        while (matcher.find()) {
            for (var kind : Kind.values()) {
                var rawText = matcher.group(kind.ordinal() + 1);
                if (rawText != null) {
                    tokens.add(new Token(kind, stripQuotes(kind, rawText), line, isAdjacent));
                }
            }
            isAdjacent = !matcher.group().isBlank();
            line += (int) matcher.group().chars().filter(c -> c == '\n').count();
        }
        return tokens;
    }

    private static String stripQuotes(Kind kind, String rawText) {
        return kind == Kind.QUOTED_STRING ? rawText.replaceAll("^\"+|\"+$", "") : rawText;
    }
}
