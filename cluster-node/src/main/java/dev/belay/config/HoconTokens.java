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
        QUOTED,
        /** Text with a double quote in front of it and none behind it. */
        UNCLOSED,
        SIGN,
        COMMENT,
        LINE_END
    }

    /**
     * @param text without its double quotes
     * @param touches whether nothing is between it and the token before it
     */
    record Token(Kind kind, String text, int line, boolean touches) {
        boolean is(String sign) {
            return kind == Kind.SIGN && text.equals(sign);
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

    static List<Token> of(String text) {
        var tokens = new ArrayList<Token>();
        var found = TOKEN.matcher(text);
        int line = 1;
        boolean touches = false;
        while (found.find()) {
            for (var kind : Kind.values()) {
                var part = found.group(kind.ordinal() + 1);
                if (part != null) {
                    tokens.add(new Token(kind, bare(kind, part), line, touches));
                }
            }
            touches = !found.group().isBlank();
            line += (int) found.group().chars().filter(c -> c == '\n').count();
        }
        return tokens;
    }

    private static String bare(Kind kind, String part) {
        return kind == Kind.QUOTED ? part.replaceAll("^\"+|\"+$", "") : part;
    }
}
