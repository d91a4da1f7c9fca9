package dev.belay.decision.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ExpiryTest {
    private static Instant day(int n) {
        return Instant.EPOCH.plus(Duration.ofDays(n));
    }

    @Test
    void theEndIsAnnouncedBeforeAndAfter() {
        var month = new Expiry(day(0), day(30));
        assertThat(month.ofToken("p", day(22))).isEmpty();
        assertThat(month.ofToken("p", day(23)).filter(Concern::needsSomebody).map(Concern::title))
                .contains("API token p expires soon");
        assertThat(month.ofToken("p", day(31)).filter(Concern::needsSomebody).map(Concern::title))
                .contains("API token p has expired");
        var year = new Expiry(day(0), day(365));
        assertThat(year.ofCertificate(new ServerName("alpha"), "", day(350))).isEmpty();
        assertThat(year.ofCertificate(new ServerName("alpha"), "", day(351))).isPresent();
    }

    @Test
    void aShortLivedTokenAlertsNobody() {
        assertThat(new Expiry(day(0), day(1)).ofToken("ci", day(2)).map(Concern::urgency))
                .contains(Concern.Urgency.NONE);
    }
}
