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
        var month = new ValidityPeriod(day(0), day(30));
        assertThat(month.tokenConcern("p", day(22))).isEmpty();
        assertThat(
                        month.tokenConcern("p", day(23))
                                .filter(Concern::needsAttention)
                                .map(Concern::title))
                .contains("API token p expires soon");
        assertThat(
                        month.tokenConcern("p", day(31))
                                .filter(Concern::needsAttention)
                                .map(Concern::title))
                .contains("API token p has expired");
        var year = new ValidityPeriod(day(0), day(365));
        assertThat(year.certificateConcern(new ServerName("alpha"), "", day(350))).isEmpty();
        assertThat(year.certificateConcern(new ServerName("alpha"), "", day(351))).isPresent();
    }

    @Test
    void shortLivedTokenRaisesNoAlert() {
        assertThat(
                        new ValidityPeriod(day(0), day(1))
                                .tokenConcern("ci", day(2))
                                .map(Concern::urgency))
                .contains(Concern.Urgency.NONE);
    }
}
