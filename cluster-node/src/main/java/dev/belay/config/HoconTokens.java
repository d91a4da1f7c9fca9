package dev.belay.config;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Splits HOCON text into raw tokens, which the HOCON library does not expose. */
final class HoconTokens {
    enum Kind {
        WORD,
        QUOTED_STRING,
        UNCLOSED_STRING,
        SYMBOL,
        COMMENT,
        LINE_END
    }

    /**
     * One token.
     *
     * @param text the token's text, without enclosing double quotes
     * @param isAdjacentToPrevious whether the token follows the previous token without whitespace
     */
    record Token(Kind kind, String text, int lineNumber, boolean isAdjacentToPrevious) {
        boolean isSymbol(String symbol) {
            return kind == Kind.SYMBOL && text.equals(symbol);
        }
    }

    /** Has one capturing group per {@link Kind}, in the same order. Whitespace matches no group. */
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
        int lineNumber = 1;
        boolean isAdjacent = false;
        while (matcher.find()) {
            for (var kind : Kind.values()) {
                var rawText = matcher.group(kind.ordinal() + 1);
                if (rawText != null) {
                    tokens.add(new Token(kind, stripQuotes(kind, rawText), lineNumber, isAdjacent));
                }
            }
            isAdjacent = !matcher.group().isBlank();
            lineNumber += (int) matcher.group().chars().filter(c -> c == '\n').count();
        }
        return tokens;
    }

    private static String stripQuotes(Kind kind, String rawText) {
        return kind == Kind.QUOTED_STRING ? rawText.replaceAll("^\"+|\"+$", "") : rawText;
    }
}
