package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.os.Waiting;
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

/** Whatever becomes of who froze them, a guest's file systems are thawed. Its agent is played. */
@Timeout(300)
class QuietGuestTest {
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final Duration LONG = Duration.ofMinutes(10);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private Replica replica;

    @SuppressWarnings("NullAway.Init")
    private Process idle;

    @SuppressWarnings("NullAway.Init")
    private PlayedAgent agent;

    @BeforeEach
    void begin() throws IOException {
        var found = new FoundReplica(dir);
        idle = new ProcessBuilder("sleep", "1000").start();
        replica = found.replica(idle.pid(), true);
        agent = new PlayedAgent(found.files().agent());
    }

    @AfterEach
    void end() throws IOException {
        replica.connections().release();
        agent.close();
        idle.destroyForcibly();
    }

    @Test
    void theyAreThawedWhenNobodyNeedsThatAnyMore() throws IOException {
        var quiet = QuietGuest.of(replica, LONG, LONG);
        assertThat(agent.isFrozen).isTrue();
        assertThatThrownBy(() -> QuietGuest.of(replica, LONG, LONG))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("another backup");
        assertThat(agent.isFrozen).as("another try thaws nothing").isTrue();

        quiet.close();

        assertThat(quiet.read()).isEmpty();
        awaitThawed();
        Awaitility.await().atMost(PATIENCE).until(() -> !replica.isQuiet());
        QuietGuest.of(replica, LONG, LONG).close();
        awaitThawed();
    }

    /** Whoever froze them hangs, or the network between is cut. */
    @Test
    void theyAreThawedAfterAWhileByThemselves() throws IOException {
        var quiet = QuietGuest.of(replica, LONG, Duration.ofMillis(1));

        assertThat(quiet.read()).isEmpty();

        awaitThawed();
    }

    /** Windows may take longer to freeze than it is then kept frozen. */
    @Test
    void theTimeFrozenCountsFromTheAgentsAnswer() throws IOException {
        var longest = Duration.ofMillis(200);
        var answered = new AtomicLong();
        agent.onFreeze =
                () -> {
                    Waiting.millis(2 * longest.toMillis());
                    answered.set(System.nanoTime());
                };

        assertThat(QuietGuest.of(replica, LONG, longest).read()).isEmpty();

        assertThat(System.nanoTime() - answered.get()).isGreaterThanOrEqualTo(longest.toNanos());
    }

    /** Some of them may be frozen all the same. */
    @Test
    void theyAreThawedWhenTheAgentRefuses() {
        agent.refusesToFreeze = true;

        assertThatThrownBy(() -> QuietGuest.of(replica, LONG, LONG))
                .hasMessageContaining("request refused");

        Awaitility.await()
                .atMost(PATIENCE)
                .until(() -> agent.orders.contains("guest-fsfreeze-thaw"));
    }

    /** On some systems the agent may do neither. */
    @Test
    void anAgentThatRefusesBothIsNotAskedForEver() {
        agent.refusesToFreeze = true;
        agent.refusesToThaw = true;

        assertThatThrownBy(() -> QuietGuest.of(replica, LONG, LONG))
                .hasMessageContaining("request refused");

        Awaitility.await().atMost(PATIENCE).until(() -> !replica.isQuiet());
    }

    /** Or the guest has come from another server meanwhile. */
    @Test
    void whatADeadProcessOfTheNodeLeftFrozenIsThawed() {
        agent.isFrozen = true;

        new GuestClock(replica).keep();

        awaitThawed();
    }

    @Test
    void aClockThatIsBehindThawsNothingThatIsNeeded() throws IOException {
        try (var _ = QuietGuest.of(replica, LONG, LONG)) {
            new GuestClock(replica).keep();

            Awaitility.await()
                    .atMost(PATIENCE)
                    .until(() -> agent.orders.contains("guest-fsfreeze-status"));
            assertThat(agent.orders).doesNotContain("guest-fsfreeze-thaw");
        }
    }

    private void awaitThawed() {
        Awaitility.await().atMost(PATIENCE).until(() -> !agent.isFrozen);
    }
}
