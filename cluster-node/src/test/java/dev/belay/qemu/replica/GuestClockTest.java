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
 * A guest's clock falls behind while the VM is paused. Belay corrects the clock through the guest
 * agent, and reports the lag if that fails. These tests use a fake agent.
 */
@Timeout(300)
@SuppressWarnings("NullAway.Init")
class GuestClockTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir private Path dir;

    private Replica replica;
    private Process dummyProcess;
    private FakeGuestAgent agent;
    private GuestClock guestClock;

    @BeforeEach
    void setUp() throws IOException {
        var fixture = new RunningReplicaFixture(dir);
        dummyProcess = new ProcessBuilder("sleep", "1000").start();
        replica = fixture.createReplica(dummyProcess.pid(), true);
        agent = new FakeGuestAgent(fixture.files().agentSocket());
        guestClock = new GuestClock(replica);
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

        guestClock.start();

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

        guestClock.start();

        awaitUntil(() -> agent.commands.contains("guest-get-time"));
        // A second guest-get-time command proves that the first attempt to correct the clock has
        // finished.
        simulatePause(Duration.ofSeconds(1));
        awaitUntil(() -> commandCount("guest-get-time") == 2);
        assertThat(agent.clockUpdates).isEmpty();
    }

    @Test
    void reportsLagUntilAgentSetsClock() {
        agent.refusesToSetTime = true;
        simulatePause(Duration.ofMillis(900));
        guestClock.start();
        awaitUntil(() -> commandCount("guest-set-time") >= 2);
        assertThat(guestClock.uncorrectedLag())
                .as("a lag below one second is not reported")
                .isEmpty();

        simulatePause(Duration.ofSeconds(2));

        assertThat(guestClock.uncorrectedLag()).contains(Duration.ofMillis(2900));

        agent.refusesToSetTime = false;

        awaitUntil(() -> guestClock.uncorrectedLag().isEmpty());
        assertThat(agent.clockUpdates).hasSize(1);
    }

    @Test
    void forgetsEarlierPausesWhenLagIsMarkedUnknownOrGuestResets() {
        agent.refusesToSetTime = true;
        guestClock.start();
        awaitUntil(() -> commandCount("guest-set-time") >= 2);

        simulatePause(Duration.ofHours(1));
        guestClock.markLagUnknown();
        simulatePause(Duration.ofSeconds(2));

        assertThat(guestClock.uncorrectedLag()).contains(Duration.ofSeconds(2));

        guestClock.onQmpEvent("RESET", System.nanoTime());

        assertThat(guestClock.uncorrectedLag()).isEmpty();
    }

    @Test
    void guestResetDuringClockUpdateDoesNotHideLaterPauses() {
        agent.onSetTime = () -> guestClock.onQmpEvent("RESET", System.nanoTime());
        simulatePause(Duration.ofHours(1));
        guestClock.start();
        awaitUntil(() -> agent.clockUpdates.size() == 1);

        awaitUntil(() -> {
            simulatePause(Duration.ofMillis(500));
            return agent.clockUpdates.size() > 1;
        });
    }

    @Test
    void reportsNoLagBeforeFirstAttemptToSetClock() {
        simulatePause(Duration.ofSeconds(10));

        assertThat(guestClock.uncorrectedLag()).isEmpty();
    }

    private void simulatePause(Duration duration) {
        long now = System.nanoTime();
        guestClock.onQmpEvent("STOP", now);
        guestClock.onQmpEvent("RESUME", now + duration.toNanos());
    }

    private int commandCount(String command) {
        return Collections.frequency(agent.commands, command);
    }

    private static void awaitUntil(Callable<Boolean> condition) {
        Awaitility.await().atMost(TIMEOUT).until(condition);
    }
}
