package dev.belay.config;

import dev.belay.config.HoconTokens.Kind;
import dev.belay.config.HoconTokens.Token;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Detects common typos in HOCON text. The HOCON parser silently misreads some of them: for example,
 * it cuts off an unquoted password at {@code #}. It rejects others with unhelpful messages.
 */
final class HoconTypos {
    /**
     * A {@code #} directly after a number or Boolean value is assumed to start a deliberate
     * comment, except in a fence agent's options.
     */
    private static final Pattern NUMBER_OR_BOOLEAN =
            Pattern.compile("[0-9]+[a-z]*|true|false|on|off|yes|no");

    /** Characters that HOCON reserves in unquoted strings. */
    private static final Pattern RESERVED_CHARACTER = Pattern.compile("[?!@*&\\\\^`]|\\$(?!\\{)");

    private static final Pattern NUMBER = Pattern.compile("[0-9.]+");

    /**
     * Quotation marks that other formats and word processors use, but that HOCON does not
     * recognize.
     */
    private static final String OPENING_QUOTES = "'‘“„«";

    private static final String CLOSING_QUOTES = "'’”“»";

    private static final char REPLACEMENT_CHARACTER = '\uFFFD';

    /**
     * A brace or bracket that has not been closed yet.
     *
     * @param key the setting whose value starts with this bracket
     */
    private record OpenBracket(String symbol, int line, String key) {
        boolean isList() {
            return symbol.equals("[");
        }
    }

    private final ConfigErrors silentErrors = new ConfigErrors("");
    private final ConfigErrors syntaxErrors = new ConfigErrors("");
    private final Deque<OpenBracket> openBrackets = new ArrayDeque<>();

    /** The words and quoted strings of the key or value that is being read. */
    private final List<Token> pendingTokens = new ArrayList<>();

    private String key = "";
    private boolean isAfterSeparator;

    private int separatorLine;

    private HoconTypos() {}

    /** Reports typos that the HOCON parser accepts but misreads. */
    static void findSilentErrors(String text, ConfigErrors errors) {
        var scanner = new HoconTypos();
        scanner.scan(text);
        errors.addAll(scanner.silentErrors);
    }

    /** Reports any typos that may explain why the HOCON parser rejected the text. */
    static void explainParseFailure(String text, ConfigErrors errors) {
        var scanner = new HoconTypos();
        scanner.scan(text);
        errors.addAll(scanner.silentErrors);
        errors.addAll(scanner.syntaxErrors);
    }

    private void scan(String text) {
        for (var token : HoconTokens.tokenize(text)) {
            switch (token.kind()) {
                case WORD, QUOTED_STRING -> pendingTokens.add(token);
                case UNCLOSED_STRING -> {
                    syntaxErrors.add(token.lineNumber(), "missing closing double quote");
                    pendingTokens.add(token);
                }
                case COMMENT -> onComment(token);
                case LINE_END -> endEntry();
                case SYMBOL -> onSymbol(token);
            }
        }
        endEntry();
        // Report an unclosed bracket only if there is no other error. An accidental comment or an
        // unclosed string may have hidden the closing bracket.
        if (!openBrackets.isEmpty() && syntaxErrors.isEmpty() && silentErrors.isEmpty()) {
            syntaxErrors.add(
                    openBrackets.peek().line(),
                    "unclosed %s".formatted(openBrackets.peek().symbol()));
        }
    }

    private void onSymbol(Token token) {
        switch (token.text()) {
            case "{", "[" -> onOpeningBracket(token);
            case "}", "]" -> onClosingBracket(token);
            case "," -> endEntry();
            default -> onSeparator(token);
        }
    }

    private void onOpeningBracket(Token token) {
        boolean isInObject = !openBrackets.isEmpty() && !openBrackets.peek().isList();
        if (isInObject && !isAfterSeparator && pendingTokens.isEmpty()) {
            syntaxErrors.add(openBrackets.pop().line(), "unclosed {");
        } else if (openBrackets.isEmpty() && !isAfterSeparator && token.isSymbol("[")) {
            syntaxErrors.add(
                    token.lineNumber(), "unexpected [; all settings must be inside belay { … }");
        }
        openBrackets.push(
                new OpenBracket(
                        token.text(), token.lineNumber(), isAfterSeparator ? key : pendingText()));
        resetEntry();
    }

    private void onClosingBracket(Token token) {
        if (isAfterSeparator && pendingTokens.isEmpty()) {
            syntaxErrors.add(separatorLine, missingValueMessage());
        }
        endEntry();
        boolean closesList = token.isSymbol("]");
        if (openBrackets.isEmpty()) {
            syntaxErrors.add(token.lineNumber(), "unmatched %s".formatted(token.text()));
            return;
        }
        if (openBrackets.peek().isList() != closesList) {
            syntaxErrors.add(
                    openBrackets.peek().line(),
                    "unclosed %s".formatted(openBrackets.peek().symbol()));
            openBrackets.pop();
        }
        openBrackets.poll();
        resetEntry();
    }

    /** Handles an equals sign or a colon, which ends a key. */
    private void onSeparator(Token token) {
        if (!isAfterSeparator) {
            key = pendingText();
            pendingTokens.clear();
            isAfterSeparator = true;
            separatorLine = token.lineNumber();
            return;
        }
        if (!pendingTokens.isEmpty() && pendingTokens.getFirst().lineNumber() > separatorLine) {
            // The current setting has no value, so HOCON reads the key on the next line as its
            // value.
            syntaxErrors.add(separatorLine, missingValueMessage());
            isAfterSeparator = false;
            onSeparator(token);
            return;
        }
        var lastWord = pendingTokens.isEmpty() ? token : pendingTokens.getLast();
        if (pendingTokens.size() > 1 && !lastWord.isAdjacentToPrevious()) {
            syntaxErrors.add(
                    token.lineNumber(), "missing comma before '%s'".formatted(lastWord.text()));
            pendingTokens.removeLast();
            checkValue();
            key = lastWord.text();
            pendingTokens.clear();
        } else {
            syntaxErrors.add(token.lineNumber(), needsQuotesMessage("it contains " + token.text()));
            pendingTokens.add(token);
        }
    }

    private void onComment(Token token) {
        var lastWord = pendingTokens.isEmpty() ? token : pendingTokens.getLast();
        boolean isDeliberateComment =
                NUMBER_OR_BOOLEAN.matcher(lastWord.text()).matches() && !isFenceAgentOption();
        if (isInValue()
                && token.isAdjacentToPrevious()
                && lastWord.kind() == Kind.WORD
                && !isDeliberateComment) {
            silentErrors.add(
                    token.lineNumber(),
                    needsQuotesMessage(
                            "otherwise %s starts a comment"
                                    .formatted(token.text().startsWith("#") ? "#" : "//")));
        }
    }

    /** Ends a setting or an element of a list. */
    private void endEntry() {
        if (isInValue()) {
            if (pendingTokens.isEmpty()) {
                // The value may follow on the next line.
                return;
            }
            checkValue();
        } else if (!pendingTokens.isEmpty() && !pendingTokens.getFirst().text().equals("include")) {
            syntaxErrors.add(pendingTokens.getFirst().lineNumber(), missingSeparatorMessage());
        }
        resetEntry();
    }

    /**
     * Builds the message from the first word only, because the rest of the line may be a password.
     */
    private String missingSeparatorMessage() {
        var firstWord = pendingTokens.getFirst().text();
        return NUMBER.matcher(firstWord).matches()
                ? "unexpected %s after a comma; numbers cannot contain commas".formatted(firstWord)
                : "missing equals sign after '%s'".formatted(firstWord);
    }

    private String missingValueMessage() {
        return "'%s' has no value. If the value contains # or //, put it in double quotes; if nested settings follow, put them in braces"
                .formatted(key);
    }

    private void checkValue() {
        if (pendingTokens.isEmpty()) {
            return;
        }
        var firstWord = pendingTokens.getFirst();
        var lastWord = pendingTokens.getLast();
        if (firstWord.kind() == Kind.WORD
                && lastWord.kind() == Kind.WORD
                && hasNonHoconQuotes(firstWord.text(), lastWord.text())) {
            silentErrors.add(
                    firstWord.lineNumber(),
                    needsQuotesMessage("other quotation marks become part of the value"));
        }
        for (var word : pendingTokens) {
            if (word.text().indexOf(REPLACEMENT_CHARACTER) >= 0) {
                silentErrors.add(
                        word.lineNumber(),
                        "the value of '%s' is not valid UTF-8. Save the file as UTF-8"
                                .formatted(key));
            }
            var reserved = RESERVED_CHARACTER.matcher(word.text());
            if (word.kind() == Kind.WORD && reserved.find()) {
                syntaxErrors.add(
                        word.lineNumber(), needsQuotesMessage("it contains " + reserved.group()));
            }
        }
    }

    private static boolean hasNonHoconQuotes(String firstWord, String lastWord) {
        return OPENING_QUOTES.indexOf(firstWord.charAt(0)) >= 0
                && CLOSING_QUOTES.indexOf(lastWord.charAt(lastWord.length() - 1)) >= 0;
    }

    /** Builds a message that omits the value, because the value may be a password. */
    private String needsQuotesMessage(String reason) {
        return "put the value of '%s' in double quotes: %s".formatted(key, reason);
    }

    private boolean isInValue() {
        return isAfterSeparator || (!openBrackets.isEmpty() && openBrackets.peek().isList());
    }

    /**
     * Returns whether the current value is a fence agent's option, and thus possibly a password.
     */
    private boolean isFenceAgentOption() {
        return key.contains("options.")
                || openBrackets.stream().anyMatch(bracket -> bracket.key().endsWith("options"));
    }

    private String pendingText() {
        return String.join(" ", pendingTokens.stream().map(Token::text).toList());
    }

    private void resetEntry() {
        pendingTokens.clear();
        isAfterSeparator = false;
        if (!openBrackets.isEmpty() && openBrackets.peek().isList()) {
            key = openBrackets.peek().key();
        }
    }
}
