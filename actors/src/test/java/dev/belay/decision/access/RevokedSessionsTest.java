package dev.belay.decision.access;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RevokedSessionsTest {
    @Test
    void exceedingCapacityKeepsOldSessionsRevokedAndNewSessionsValid() {
        var random = new Random(1);
        var sessions = new ArrayList<TokenSession>();
        var revoked = RevokedSessions.NONE;
        for (int i = 0; i < 2 * RevokedSessions.CAPACITY; i++) {
            sessions.add(new TokenSession("s" + i, Instant.ofEpochSecond(random.nextInt(1, 100))));
            revoked = revoked.withRevoked(List.of(sessions.getLast()));
        }

        assertThat(revoked.sessions()).hasSize(RevokedSessions.CAPACITY);
        assertThat(sessions).allMatch(revoked::isRevoked);
        assertThat(revoked.isRevoked(new TokenSession("new", Instant.ofEpochSecond(99)))).isFalse();
        assertThat(RevokedSessions.NONE.withRevoked(sessions.reversed()).withRevoked(sessions))
                .isEqualTo(revoked);
    }
}
