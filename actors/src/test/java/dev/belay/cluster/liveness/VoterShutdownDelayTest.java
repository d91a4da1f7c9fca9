package dev.belay.cluster.liveness;

import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.liveness.VoterShutdownDelay.DelayReason;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A Raft voter delays its shutdown while VMs on other servers need it for the quorum. In these
 * tests, alpha is the voter that shuts down. Each node reports its status on a {@link
 * LivenessPort}, so closing the port simulates a node that is down.
 */
class VoterShutdownDelayTest {
    private static final Node ALPHA = node("alpha", Role.SERVER, 2);
    private static final Node BRAVO = node("bravo", Role.SERVER, 3);
    private static final Node WITNESS = node("witness", Role.WITNESS, 4);

    private final Set<ServerName> serversWithVms = new HashSet<>(Set.of(BRAVO.name()));

    @SuppressWarnings("NullAway.Init")
    private LivenessPort alphaLiveness;

    @SuppressWarnings("NullAway.Init")
    private LivenessPort bravoLiveness;

    @SuppressWarnings("NullAway.Init")
    private LivenessPort witnessLiveness;

    @SuppressWarnings("NullAway.Init")
    private VoterShutdownDelay shutdownDelay;

    private static Node node(String name, Role role, int lastOctet) {
        return new Node(new ServerName(name), role, "127.0.0." + lastOctet, 1, true, "");
    }

    @BeforeEach
    void setUp() throws IOException {
        alphaLiveness = openLivenessPort(ALPHA, 0);
        bravoLiveness = openLivenessPort(BRAVO, alphaLiveness.port());
        witnessLiveness = openLivenessPort(WITNESS, alphaLiveness.port());
        shutdownDelay =
                new VoterShutdownDelay(
                        new NodeDirectory(ALPHA.name(), List.of(ALPHA, BRAVO, WITNESS)),
                        serversWithVms::contains,
                        alphaLiveness,
                        alphaLiveness.port());
        shutdownDelay.announceShutdown();
    }

    private static LivenessPort openLivenessPort(Node node, int port) throws IOException {
        return LivenessPort.open(
                node.address(),
                port,
                () -> new LivenessPort.StatusReply(node.name(), "run", new Incarnation(1), 0),
                new DisarmCountdown());
    }

    @AfterEach
    void close() {
        List.of(alphaLiveness, bravoLiveness, witnessLiveness).forEach(LivenessPort::close);
    }

    @Test
    void doesNotDelayWhenMajorityRemains() {
        awaitDelayReason(DelayReason.NONE);
    }

    @Test
    void delaysUntilLastGuestHasPoweredOff() {
        bravoLiveness.markShuttingDown();
        witnessLiveness.markShuttingDown();
        awaitDelayReason(DelayReason.GUESTS_POWERING_OFF);
        serversWithVms.clear();
        awaitDelayReason(DelayReason.NONE);
    }

    /** The delay gives the other nodes time to announce that they are shutting down too. */
    @Test
    void delaysWhenRunningVmsWouldLoseQuorum() {
        witnessLiveness.close();
        awaitDelayReason(DelayReason.GUESTS_RUNNING);
        bravoLiveness.close();
        // No remaining server needs the quorum.
        awaitDelayReason(DelayReason.NONE);
    }

    /**
     * Polls until the reason matches. A single check is unreliable: a port that was just closed may
     * still reply, and an open port may reply late.
     */
    private void awaitDelayReason(DelayReason expected) {
        await().atMost(Duration.ofSeconds(30)).until(shutdownDelay::delayReason, expected::equals);
    }
}
