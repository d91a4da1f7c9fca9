package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** When a guest's clock is set, and when people are told that it is not. Its agent is played. */
@Timeout(300)
@SuppressWarnings("NullAway.Init")
class GuestClockTest {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    @TempDir private Path dir;

    private Replica replica;
    private Process idle;
    private PlayedAgent agent;
    private GuestClock clock;

    @BeforeEach
    void begin() throws IOException {
        var found = new FoundReplica(dir);
        idle = new ProcessBuilder("sleep", "1000").start();
        replica = found.replica(idle.pid(), true);
        agent = new PlayedAgent(found.files().agent());
        clock = new GuestClock(replica);
    }

    @AfterEach
    void end() throws IOException {
        replica.connections().release();
        agent.close();
        idle.destroyForcibly();
    }

    /** Nobody knows how long a guest stood on its way here. */
    @Test
    void itIsSetAtFirstAndWhenShortPausesHaveAddedUp() {
        var before = Instant.now();

        clock.keep();

        until(() -> agent.times.size() == 1);
        assertThat(agent.times.getFirst()).isBetween(before, Instant.now());

        for (int checkpoint = 0; checkpoint < 15; checkpoint++) {
            pause(Duration.ofMillis(30));
        }

        until(() -> agent.times.size() == 2);
    }

    @Test
    void aClockThatIsAheadIsLeftAlone() {
        agent.time = Instant.now().plus(Duration.ofHours(1));

        clock.keep();

        until(() -> agent.orders.contains("guest-get-time"));
        // A second talk shows that the first one is over.
        pause(Duration.ofSeconds(1));
        until(() -> asked("guest-get-time") == 2);
        assertThat(agent.times).isEmpty();
    }

    @Test
    void whatItLosesIsToldForAsLongAsItsAgentDoesNotSetIt() {
        agent.refusesToSetTime = true;
        pause(Duration.ofMillis(900));
        clock.keep();
        until(() -> asked("guest-set-time") >= 2);
        assertThat(clock.lag()).as("less than a second").isEmpty();

        pause(Duration.ofSeconds(2));

        assertThat(clock.lag()).contains(Duration.ofMillis(2900));

        agent.refusesToSetTime = false;

        until(() -> clock.lag().isEmpty());
        assertThat(agent.times).hasSize(1);
    }

    @Test
    void pausesOfASecondCopyOrOfAnEarlierBootDoNotCount() {
        agent.refusesToSetTime = true;
        clock.keep();
        until(() -> asked("guest-set-time") >= 2);

        pause(Duration.ofHours(1));
        clock.followed();
        pause(Duration.ofSeconds(2));

        assertThat(clock.lag()).contains(Duration.ofSeconds(2));

        clock.onEvent("RESET", System.nanoTime());

        assertThat(clock.lag()).isEmpty();
    }

    @Test
    void aResetWhileItIsSetLeavesNoCredit() {
        agent.onSetTime = () -> clock.onEvent("RESET", System.nanoTime());
        pause(Duration.ofHours(1));
        clock.keep();
        until(() -> agent.times.size() == 1);

        until(() -> {
            pause(Duration.ofMillis(500));
            return agent.times.size() > 1;
        });
    }

    @Test
    void aPauseIsNotToldBeforeTheAgentWasAsked() {
        pause(Duration.ofSeconds(10));

        assertThat(clock.lag()).isEmpty();
    }

    private void pause(Duration length) {
        long now = System.nanoTime();
        clock.onEvent("STOP", now);
        clock.onEvent("RESUME", now + length.toNanos());
    }

    private int asked(String order) {
        return Collections.frequency(agent.orders, order);
    }

    private static void until(Callable<Boolean> condition) {
        Awaitility.await().atMost(PATIENCE).until(condition);
    }
}
