package dev.belay.qemu.replica;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.job.ProgressLine;
import dev.belay.os.Await;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Uses a fake guest agent to verify that a guest's file systems are always thawed, even if the
 * caller that froze them fails. A session's {@code read} blocks until the session ends, and then
 * returns no data.
 */
@Timeout(300)
class GuestFreezeSessionTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration LONG_TIMEOUT = Duration.ofMinutes(10);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private Replica replica;

    @SuppressWarnings("NullAway.Init")
    private Process dummyProcess;

    @SuppressWarnings("NullAway.Init")
    private FakeGuestAgent agent;

    @BeforeEach
    void setUp() throws IOException {
        var fixture = new RunningReplicaFixture(dir);
        dummyProcess = new ProcessBuilder("sleep", "1000").start();
        replica = fixture.createReplica(dummyProcess.pid(), true);
        agent = new FakeGuestAgent(fixture.files().agentSocket());
    }

    @AfterEach
    void tearDown() throws IOException {
        replica.connections().detach();
        agent.close();
        dummyProcess.destroyForcibly();
    }

    @Test
    void thawsWhenSessionIsClosed() throws IOException {
        var session = GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT);
        assertThat(agent.isFrozen).isTrue();
        assertThatThrownBy(() -> GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("another backup");
        assertThat(agent.isFrozen).as("still frozen after a rejected second session").isTrue();

        session.close();

        assertThat(session.read()).isEmpty();
        awaitThawed();
        Awaitility.await().atMost(TIMEOUT).until(() -> !replica.isFreezeInProgress());
        GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT).close();
        awaitThawed();
    }

    @Test
    void confirmsFreezeThatHeld() throws IOException {
        var session = GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT);

        assertThat(requestThaw(session).done()).isTrue();

        assertThat(agent.isFrozen).isFalse();
        assertThat(session.read()).isEmpty();
    }

    /** VSS ends a freeze after ten seconds, and the agent then fails the thaw. */
    @Test
    void reportsFreezeThatExpiredInGuest() throws IOException {
        var session = GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT);
        agent.isFrozen = false;
        agent.refusesToThaw = true;

        assertThat(requestThaw(session).error()).contains("the guest agent reported: disabled");
    }

    @Test
    void reportsGuestThatWasThawedByOthers() throws IOException {
        var session = GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT);
        agent.isFrozen = false;

        assertThat(requestThaw(session).error())
                .contains("the guest agent found no frozen file system");
    }

    @Test
    void doesNotConfirmFreezeThatTimedOut() throws IOException {
        var session = GuestFreezeSession.begin(replica, LONG_TIMEOUT, Duration.ofMillis(1));
        awaitThawed();

        session.write(new byte[1]);

        assertThat(session.read()).isEmpty();
    }

    private static ProgressLine requestThaw(GuestFreezeSession session) throws IOException {
        session.write(new byte[1]);
        return ProgressLine.parse(new String(session.read(), UTF_8));
    }

    /** A caller that hangs or loses its connection never closes the session. */
    @Test
    void thawsAfterMaximumFreezeDuration() throws IOException {
        var session = GuestFreezeSession.begin(replica, LONG_TIMEOUT, Duration.ofMillis(1));

        assertThat(session.read()).isEmpty();

        awaitThawed();
    }

    /** On Windows, the freeze command alone may take longer than the maximum freeze duration. */
    @Test
    void measuresFreezeDurationFromAgentReply() throws IOException {
        var maxFreezeDuration = Duration.ofMillis(200);
        var repliedAtNanos = new AtomicLong();
        agent.onFreeze =
                () -> {
                    Await.sleepMillis(2 * maxFreezeDuration.toMillis());
                    repliedAtNanos.set(System.nanoTime());
                };

        assertThat(GuestFreezeSession.begin(replica, LONG_TIMEOUT, maxFreezeDuration).read())
                .isEmpty();

        assertThat(System.nanoTime() - repliedAtNanos.get())
                .isGreaterThanOrEqualTo(maxFreezeDuration.toNanos());
    }

    /** A failed freeze may leave some file systems frozen. */
    @Test
    void thawsWhenAgentRefusesToFreeze() {
        agent.refusesToFreeze = true;

        assertThatThrownBy(() -> GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT))
                .hasMessageContaining("request refused");

        Awaitility.await()
                .atMost(TIMEOUT)
                .until(() -> agent.commands.contains("guest-fsfreeze-thaw"));
    }

    /** Some guests disable both the freeze and the thaw command. */
    @Test
    void stopsRetryingThawWhenAgentRefusesBothCommands() {
        agent.refusesToFreeze = true;
        agent.refusesToThaw = true;

        assertThatThrownBy(() -> GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT))
                .hasMessageContaining("request refused");

        Awaitility.await().atMost(TIMEOUT).until(() -> !replica.isFreezeInProgress());
    }

    /**
     * On startup, {@link GuestClock} checks for frozen file systems, including those frozen on
     * another server.
     */
    @Test
    void thawsGuestLeftFrozenByPreviousNodeProcess() {
        agent.isFrozen = true;

        new GuestClock(replica).start();

        awaitThawed();
    }

    @Test
    void clockCorrectionDoesNotThawDuringActiveSession() throws IOException {
        try (var _ = GuestFreezeSession.begin(replica, LONG_TIMEOUT, LONG_TIMEOUT)) {
            new GuestClock(replica).start();

            Awaitility.await()
                    .atMost(TIMEOUT)
                    .until(() -> agent.commands.contains("guest-fsfreeze-status"));
            assertThat(agent.commands).doesNotContain("guest-fsfreeze-thaw");
        }
    }

    private void awaitThawed() {
        Awaitility.await().atMost(TIMEOUT).until(() -> !agent.isFrozen);
    }
}
