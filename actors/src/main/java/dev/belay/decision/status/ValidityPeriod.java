package dev.belay.decision.status;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * The validity period of a token or certificate. An expiry warning (a {@link Concern}) appears for
 * the last quarter of the period or the last two weeks, whichever is shorter.
 */
public record ValidityPeriod(Instant start, Instant end) {
    public static final String CERTIFICATE_CONCERN_PREFIX = "certificate/";

    private static final Duration WARNING_PERIOD = Duration.ofDays(14);

    /**
     * A token with at most this lifetime is deliberately temporary, so its expiry is not urgent.
     */
    private static final Duration SHORT_LIFETIME = Duration.ofDays(1);

    /**
     * Returns a warning if the named token expires soon or has expired. The warning stops being
     * urgent two weeks after the expiry.
     */
    public Optional<Concern> tokenExpiryConcern(String name, Instant now) {
        boolean isUrgent =
                end.isAfter(start.plus(SHORT_LIFETIME)) && now.isBefore(end.plus(WARNING_PERIOD));
        return concernIfDue(
                "token/" + name,
                "API token " + name,
                isUrgent,
                now,
                "The token is not valid after %s.".formatted(displayedEnd()),
                "If you still need it, create a replacement with belay token create. Then run: belay token remove "
                        + name);
    }

    public Optional<Concern> certificateExpiryConcern(ServerName node, String remedy, Instant now) {
        return concernIfDue(
                CERTIFICATE_CONCERN_PREFIX + node,
                "The TLS certificate of " + node,
                true,
                now,
                "Browsers and API clients reject the certificate after %s."
                        .formatted(displayedEnd()),
                remedy);
    }

    private Instant displayedEnd() {
        return end.truncatedTo(ChronoUnit.SECONDS);
    }

    private Optional<Concern> concernIfDue(
            String id,
            String subject,
            boolean isUrgent,
            Instant now,
            String explanation,
            String remedy) {
        var warningStart =
                end.minus(
                        Collections.min(
                                List.of(
                                        WARNING_PERIOD,
                                        Duration.between(start, end).dividedBy(4))));
        return now.isBefore(warningStart)
                ? Optional.empty()
                : Optional.of(
                        new Concern(
                                id,
                                Concern.Kind.ACCESS,
                                isUrgent ? Concern.Urgency.SOON : Concern.Urgency.NONE,
                                Optional.of(warningStart),
                                subject + (now.isBefore(end) ? " expires soon" : " has expired"),
                                explanation,
                                remedy,
                                List.of(),
                                List.of()));
    }
}
