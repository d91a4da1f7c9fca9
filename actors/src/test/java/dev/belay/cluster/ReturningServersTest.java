package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.server.Presence.ConnectResult;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ReturningServersTest {
    private static final String ALPHA = "192.0.2.11";

    private final ReturningServers servers = new ReturningServers();

    @Test
    void aProcessThatAnswersAfterASilenceIsWaitedForButNotForEver() {
        answers("41", 0);
        fails(ConnectResult.SILENT, 1);
        assertThat(isReturning(1)).isFalse();

        for (int second = 2; second <= 7; second++) {
            answers("41", second);
            assertThat(isReturning(second)).as("at %d s", second).isTrue();
        }
        assertThat(servers.contains("192.0.2.12", Duration.ofSeconds(7))).isFalse();

        answers("41", 8);
        assertThat(isReturning(8)).isFalse();
    }

    /** Its heartbeats are missed for another reason than a cut that is over. */
    @Test
    void oneThatAlwaysAnsweredIsNot() {
        answers("41", 0);
        answers("41", 1);
        assertThat(isReturning(1)).isFalse();
    }

    @Test
    void oneThatComesAndGoesIsWaitedForOnceUntilItsHeartbeatsCome() {
        answers("41", 0);
        fails(ConnectResult.SILENT, 1);
        answers("41", 2);
        fails(ConnectResult.SILENT, 6);
        assertThat(isReturning(6)).as("it may only be slow").isTrue();
        answers("41", 7);
        assertThat(isReturning(8)).isFalse();

        servers.heartbeatsCome(ALPHA);
        fails(ConnectResult.SILENT, 9);
        answers("41", 10);
        assertThat(isReturning(10)).isTrue();

        servers.heartbeatsCome(ALPHA);
        assertThat(isReturning(10)).isFalse();
    }

    /** The member that is missed was the process before it, and has to go. */
    @Test
    void anotherProcessIsNot() {
        answers("41", 0);
        fails(ConnectResult.SILENT, 1);
        answers("42", 2);
        assertThat(isReturning(2)).isFalse();
    }

    /** In a container each process of a node may have the same number. */
    @Test
    void norIsOneOfTheSameNameAfterARefusal() {
        answers("1", 0);
        fails(ConnectResult.REFUSED, 1);
        fails(ConnectResult.SILENT, 2);
        answers("1", 3);
        assertThat(isReturning(3)).isFalse();
    }

    private void answers(String run, int second) {
        servers.see(ALPHA, ConnectResult.ANSWERED, Optional.of(run), Duration.ofSeconds(second));
    }

    private void fails(ConnectResult how, int second) {
        servers.see(ALPHA, how, Optional.empty(), Duration.ofSeconds(second));
    }

    private boolean isReturning(int second) {
        return servers.contains(ALPHA, Duration.ofSeconds(second));
    }
}
