package dev.belay.decision.access;

import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A browser session that was opened with the cluster's shared token. Neither field is secret. The
 * fields alone are not enough to forge a session cookie, which also needs a signature.
 */
public record TokenSession(String id, @WireName("end") Instant expiresAt) {
    private static final Pattern TEXT_PATTERN =
            Pattern.compile("([a-z0-9]{1,64})-([1-9][0-9]{0,11})");

    public static Optional<TokenSession> parse(String text) {
        var matcher = TEXT_PATTERN.matcher(text);
        return matcher.matches()
                ? Optional.of(
                        new TokenSession(
                                matcher.group(1),
                                Instant.ofEpochSecond(Long.parseLong(matcher.group(2)))))
                : Optional.empty();
    }

    public String text() {
        return id + "-" + expiresAt.getEpochSecond();
    }
}
