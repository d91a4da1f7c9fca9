package dev.belay.decision.access;

import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A browser session opened with the shared token. Neither field is secret: the cookie also needs a
 * signature.
 */
public record TokenSession(String id, Instant end) {
    private static final Pattern TEXT = Pattern.compile("([a-z0-9]{1,64})-([1-9][0-9]{0,11})");

    /** Reads the result of {@link #text}. */
    public static Optional<TokenSession> parse(String text) {
        var parts = TEXT.matcher(text);
        return parts.matches()
                ? Optional.of(
                        new TokenSession(
                                parts.group(1),
                                Instant.ofEpochSecond(Long.parseLong(parts.group(2)))))
                : Optional.empty();
    }

    public String text() {
        return id + "-" + end.getEpochSecond();
    }
}
