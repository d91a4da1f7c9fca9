package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.model.ServerName;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Tests that slow disks and links are told from busy, idle and broken ones. */
class SpeedHistoryTest {
    private static final ServerName PEER = new ServerName("bravo");

    private static Health disk(int seconds, int writeMillis, int requests, int bytes) {
        var history = DiskSpeedHistory.EMPTY;
        for (int i = 0; i < seconds; i++) {
            history =
                    history.with(
                            Duration.ofSeconds(1), Duration.ofMillis(writeMillis), requests, bytes);
        }
        return history.health();
    }

    private static LinkHistory link(int sent, int lost, int roundTripMillis, int bytes) {
        var history = LinkHistory.EMPTY;
        for (int i = 0; i < 10; i++) {
            history =
                    history.with(new LinkHistory.Sample(sent, lost, roundTripMillis, bytes, bytes));
        }
        return history;
    }

    @Test
    void diskIsSlowOnlyIfItKeepsCompletingLittle() {
        assertThat(disk(6, 200, 5, 20_000)).isEqualTo(Health.DEGRADED);
        assertThat(disk(5, 200, 5, 20_000)).isEqualTo(Health.UNKNOWN);
        assertThat(disk(60, 15, 5, 20_000)).as("idle hard disk").isEqualTo(Health.HEALTHY);
        assertThat(disk(60, 500, 70, 280_000)).as("random writes").isEqualTo(Health.UNKNOWN);
        assertThat(disk(60, 500, 30, 30_000_000)).as("backup").isEqualTo(Health.UNKNOWN);
    }

    @Test
    void pausedServerHasNoSlowDisk() {
        var pause = Duration.ofMinutes(1);
        assertThat(DiskSpeedHistory.EMPTY.with(pause, pause, 1, 4096).health())
                .isEqualTo(Health.UNKNOWN);
    }

    @Test
    void linkIsBadOnlyIfItCarriesLittle() {
        assertThat(link(100, 10, 1, 100_000).loss(PEER).health()).isEqualTo(Health.DEGRADED);
        assertThat(link(100, 2, 1, 100_000).loss(PEER).health()).isEqualTo(Health.HEALTHY);
        assertThat(link(100, 0, 500, 100_000).delay(PEER).health()).isEqualTo(Health.DEGRADED);
        var saturated = link(4000, 400, 400, 6_000_000);
        assertThat(saturated.loss(PEER).health()).isEqualTo(Health.UNKNOWN);
        assertThat(saturated.delay(PEER).health()).isEqualTo(Health.UNKNOWN);
    }

    @Test
    void outageProvesNothing() {
        var silent = link(0, 0, 0, 0);
        assertThat(silent.loss(PEER).health()).isEqualTo(Health.UNKNOWN);
        assertThat(silent.delay(PEER).health()).isEqualTo(Health.UNKNOWN);
        assertThat(silent.with(new LinkHistory.Sample(200, 100, 1, 1000, 1000)).loss(PEER).health())
                .isEqualTo(Health.UNKNOWN);
    }
}
