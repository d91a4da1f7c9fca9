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

/**
 * A guest's clock falls behind while the VM is paused. These tests use a fake guest agent to verify
 * that the clock is corrected, or else that its lag is reported.
 */
@Timeout(300)
@SuppressWarnings("NullAway.Init")
class GuestClockTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir private Path dir;

    private Replica replica;
    private Process dummyProcess;
    private FakeGuestAgent agent;
    private GuestClock clock;

    @BeforeEach
    void setUp() throws IOException {
        var fixture = new RunningReplicaFixture(dir);
        dummyProcess = new ProcessBuilder("sleep", "1000").start();
        replica = fixture.createReplica(dummyProcess.pid(), true);
        agent = new FakeGuestAgent(fixture.files().agentSocket());
        clock = new GuestClock(replica);
    }

    @AfterEach
    void tearDown() throws IOException {
        replica.connections().detach();
        agent.close();
        dummyProcess.destroyForcibly();
    }

    /**
     * The initial update is needed because the guest may have been paused on another server for an
     * unknown time.
     */
    @Test
    void setsClockInitiallyAndAfterShortPausesAccumulate() {
        var before = Instant.now();

        clock.start();

        awaitUntil(() -> agent.clockUpdates.size() == 1);
        assertThat(agent.clockUpdates.getFirst()).isBetween(before, Instant.now());

        for (int checkpoint = 0; checkpoint < 15; checkpoint++) {
            simulatePause(Duration.ofMillis(30));
        }

        awaitUntil(() -> agent.clockUpdates.size() == 2);
    }

    @Test
    void doesNotSetClockBackward() {
        agent.guestTime = Instant.now().plus(Duration.ofHours(1));

        clock.start();

        awaitUntil(() -> agent.commands.contains("guest-get-time"));
        // A second query proves that the first attempt has finished.
        simulatePause(Duration.ofSeconds(1));
        awaitUntil(() -> commandCount("guest-get-time") == 2);
        assertThat(agent.clockUpdates).isEmpty();
    }

    @Test
    void reportsLagUntilAgentSetsClock() {
        agent.refusesToSetTime = true;
        simulatePause(Duration.ofMillis(900));
        clock.start();
        awaitUntil(() -> commandCount("guest-set-time") >= 2);
        assertThat(clock.lag()).as("a lag below one second is not reported").isEmpty();

        simulatePause(Duration.ofSeconds(2));

        assertThat(clock.lag()).contains(Duration.ofMillis(2900));

        agent.refusesToSetTime = false;

        awaitUntil(() -> clock.lag().isEmpty());
        assertThat(agent.clockUpdates).hasSize(1);
    }

    @Test
    void markLagUnknownAndGuestResetDiscardEarlierPauses() {
        agent.refusesToSetTime = true;
        clock.start();
        awaitUntil(() -> commandCount("guest-set-time") >= 2);

        simulatePause(Duration.ofHours(1));
        clock.markLagUnknown();
        simulatePause(Duration.ofSeconds(2));

        assertThat(clock.lag()).contains(Duration.ofSeconds(2));

        clock.onEvent("RESET", System.nanoTime());

        assertThat(clock.lag()).isEmpty();
    }

    @Test
    void guestResetDuringClockUpdateDoesNotHideLaterPauses() {
        agent.onSetTime = () -> clock.onEvent("RESET", System.nanoTime());
        simulatePause(Duration.ofHours(1));
        clock.start();
        awaitUntil(() -> agent.clockUpdates.size() == 1);

        awaitUntil(() -> {
            simulatePause(Duration.ofMillis(500));
            return agent.clockUpdates.size() > 1;
        });
    }

    @Test
    void reportsNoLagBeforeFirstAttemptToSetClock() {
        simulatePause(Duration.ofSeconds(10));

        assertThat(clock.lag()).isEmpty();
    }

    private void simulatePause(Duration duration) {
        long now = System.nanoTime();
        clock.onEvent("STOP", now);
        clock.onEvent("RESUME", now + duration.toNanos());
    }

    private int commandCount(String command) {
        return Collections.frequency(agent.commands, command);
    }

    private static void awaitUntil(Callable<Boolean> condition) {
        Awaitility.await().atMost(TIMEOUT).until(condition);
    }
}
