package dev.belay.cluster.liveness;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays this node's exit during a machine shutdown for as long as other nodes need its Raft vote.
 * Several machines may shut down together, for example on a UPS signal. Without the delay, the
 * cluster would lose quorum while guests are still powering off. Those guests would be paused, and
 * killed half a minute later.
 *
 * @param runsVms tests whether a server runs any VMs, according to this node's view of the cluster
 * @param livenessPort the listener that reports this node's status to other nodes
 * @param peerPortNumber the port of that listener on the other nodes
 */
public record VoterShutdownDelay(
        NodeDirectory nodeDirectory,
        Predicate<ServerName> runsVms,
        LivenessPort livenessPort,
        int peerPortNumber) {
    private static final Logger LOG = LoggerFactory.getLogger(VoterShutdownDelay.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    /**
     * How long to wait for other servers to begin shutting down. A UPS signal can reach them
     * several seconds after it reaches this node.
     */
    private static final Duration PEER_SHUTDOWN_GRACE_PERIOD = Duration.ofSeconds(20);

    enum DelayReason {
        NONE,
        /** Another server is shutting down, and its guests are still powering off. */
        GUESTS_POWERING_OFF,
        /** VMs are running on servers that have not begun to shut down. */
        GUESTS_RUNNING
    }

    /** Makes the liveness port report that this node is shutting down. */
    public void announceShutdown() {
        livenessPort.markShuttingDown();
    }

    /** Blocks until this node may exit or the timeout elapses. */
    public void waitWhileVoteNeeded(Duration timeout) throws InterruptedException {
        var startedAt = TimeMark.now();
        var loggedReason = DelayReason.NONE;
        while (true) {
            var reason = delayReason();
            var maxDelay =
                    reason == DelayReason.GUESTS_RUNNING ? PEER_SHUTDOWN_GRACE_PERIOD : timeout;
            if (reason == DelayReason.NONE
                    || startedAt.isOlderThan(maxDelay)
                    || startedAt.isOlderThan(timeout)) {
                return;
            }
            if (reason != loggedReason) {
                LOG.warn(
                        reason == DelayReason.GUESTS_RUNNING
                                ? "stopping this node will break quorum and pause VMs; waiting briefly in case other nodes are also shutting down"
                                : "delaying shutdown: other nodes need this node's vote until their guests have powered off");
                loggedReason = reason;
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    DelayReason delayReason() {
        if (!nodeDirectory.selfNode().voter()) {
            return DelayReason.NONE;
        }
        long voterCount = nodeDirectory.nodes().stream().filter(Node::voter).count();
        int remainingVoters = 0;
        var reason = DelayReason.NONE;
        for (var node : nodeDirectory.nodes()) {
            if (node.name().equals(nodeDirectory.self())) {
                continue;
            }
            try {
                boolean shuttingDown =
                        LivenessPortClient.query(
                                        node, peerPortNumber, LivenessPort.SHUTDOWN_STATUS_REQUEST)
                                .equals(LivenessPort.SHUTTING_DOWN_REPLY);
                remainingVoters += node.voter() && !shuttingDown ? 1 : 0;
                if (runsVms.test(node.name()) && reason != DelayReason.GUESTS_POWERING_OFF) {
                    reason =
                            shuttingDown
                                    ? DelayReason.GUESTS_POWERING_OFF
                                    : DelayReason.GUESTS_RUNNING;
                }
            } catch (IOException _) {
                // The node is off or unreachable, so do not wait for it.
            }
        }
        return 2L * remainingVoters > voterCount ? DelayReason.NONE : reason;
    }
}
