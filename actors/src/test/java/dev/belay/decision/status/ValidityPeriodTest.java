package dev.belay.decision.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ValidityPeriodTest {
    private static Instant day(int n) {
        return Instant.EPOCH.plus(Duration.ofDays(n));
    }

    @Test
    void warnsBeforeAndAfterExpiry() {
        var validForMonth = new ValidityPeriod(day(0), day(30));
        assertThat(validForMonth.tokenExpiryConcern("p", day(22))).isEmpty();
        assertThat(
                        validForMonth
                                .tokenExpiryConcern("p", day(23))
                                .filter(Concern::needsAttention)
                                .map(Concern::title))
                .contains("API token p expires soon");
        assertThat(
                        validForMonth
                                .tokenExpiryConcern("p", day(31))
                                .filter(Concern::needsAttention)
                                .map(Concern::title))
                .contains("API token p has expired");
        var validForYear = new ValidityPeriod(day(0), day(365));
        assertThat(validForYear.certificateExpiryConcern(new ServerName("alpha"), "", day(350)))
                .isEmpty();
        assertThat(validForYear.certificateExpiryConcern(new ServerName("alpha"), "", day(351)))
                .isPresent();
    }

    @Test
    void shortLivedTokenRaisesNoAlert() {
        assertThat(
                        new ValidityPeriod(day(0), day(1))
                                .tokenExpiryConcern("ci", day(2))
                                .map(Concern::urgency))
                .contains(Concern.Urgency.NONE);
    }
}
