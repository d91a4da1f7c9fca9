package dev.belay.decision.access;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RevokedSessionsTest {
    @Test
    void aFullListStillCoversEveryRevokedSessionButNoNewOne() {
        var random = new Random(1);
        var all = new ArrayList<TokenSession>();
        var revoked = RevokedSessions.NONE;
        for (int i = 0; i < 2 * RevokedSessions.CAPACITY; i++) {
            all.add(new TokenSession("s" + i, Instant.ofEpochSecond(random.nextInt(1, 100))));
            revoked = revoked.with(List.of(all.getLast()));
        }

        assertThat(revoked.sessions()).hasSize(RevokedSessions.CAPACITY);
        assertThat(all).allMatch(revoked::covers);
        assertThat(revoked.covers(new TokenSession("new", Instant.ofEpochSecond(99)))).isFalse();
        assertThat(RevokedSessions.NONE.with(all.reversed()).with(all)).isEqualTo(revoked);
    }
}
