package dev.belay.decision.status;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * The validity period of a token or certificate. Its end is announced in its last quarter, at most
 * two weeks ahead.
 */
public record Expiry(Instant start, Instant end) {
    public static final String CERTIFICATE = "certificate/";

    private static final Duration NOTICE = Duration.ofDays(14);

    /** A token for a day at most is meant to expire. */
    private static final Duration THROWAWAY = Duration.ofDays(1);

    public Optional<Concern> ofToken(String name, Instant now) {
        boolean matters = end.isAfter(start.plus(THROWAWAY)) && now.isBefore(end.plus(NOTICE));
        return concern(
                "token/" + name,
                "API token " + name,
                matters,
                now,
                "The token is not valid after %s.".formatted(shownEnd()),
                "If you still need it, create a replacement with belay token create. Then run: belay token remove "
                        + name);
    }

    public Optional<Concern> ofCertificate(ServerName node, String remedy, Instant now) {
        return concern(
                CERTIFICATE + node,
                "The TLS certificate of " + node,
                true,
                now,
                "Browsers and API clients reject the certificate after %s.".formatted(shownEnd()),
                remedy);
    }

    private Instant shownEnd() {
        return end.truncatedTo(ChronoUnit.SECONDS);
    }

    private Optional<Concern> concern(
            String id, String what, boolean matters, Instant now, String why, String todo) {
        var from =
                end.minus(
                        Collections.min(
                                List.of(NOTICE, Duration.between(start, end).dividedBy(4))));
        return now.isBefore(from)
                ? Optional.empty()
                : Optional.of(
                        new Concern(
                                id,
                                Concern.Kind.ACCESS,
                                matters ? Concern.Urgency.SOON : Concern.Urgency.NONE,
                                Optional.of(from),
                                what + (now.isBefore(end) ? " expires soon" : " has expired"),
                                why,
                                todo,
                                List.of(),
                                List.of()));
    }
}
