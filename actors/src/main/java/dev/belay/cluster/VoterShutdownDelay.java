package dev.belay.cluster;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this node's vote while its machine shuts down, as long as others need it. Machines that
 * shut down together, as with a UPS, would otherwise take the majority from the last guests: these
 * would be paused while they power off, and killed half a minute later.
 *
 * @param runsVms whether a server runs any, as far as this node knows
 * @param peerPort that of the other nodes' lifelines
 */
public record VoterShutdownDelay(
        NodeDirectory directory, Predicate<ServerName> runsVms, LivenessPort livenessPort, int peerPort) {
    private static final Logger LOG = LoggerFactory.getLogger(VoterShutdownDelay.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    /** A UPS may tell the other machines some seconds later. */
    private static final Duration PEER_SHUTDOWN_GRACE_PERIOD = Duration.ofSeconds(20);

    /** What this node's vote is needed for. */
    enum DelayReason {
        NONE,
        /** Another server that shuts down has guests that are powering off. */
        GUESTS_POWERING_OFF,
        /** VMs run on servers that stay, or that are not told yet to shut down. */
        QUORUM_NEEDED
    }

    /** Tells the other nodes, when they ask, that this one is about to go. */
    public void announceShutdown() {
        livenessPort.markShuttingDown();
    }

    /** Returns when this node may go, at the latest after {@code timeout}. Blocks. */
    public void waitWhileVoteNeeded(Duration timeout) throws InterruptedException {
        var startedAt = TimeMark.now();
        var loggedReason = DelayReason.NONE;
        while (true) {
            var reason = delayReason();
            var maxDelay = reason == DelayReason.QUORUM_NEEDED ? PEER_SHUTDOWN_GRACE_PERIOD : timeout;
            if (reason == DelayReason.NONE || startedAt.isOlderThan(maxDelay) || startedAt.isOlderThan(timeout)) {
                return;
            }
            if (reason != loggedReason) {
                LOG.warn(
                        reason == DelayReason.QUORUM_NEEDED
                                ? "stopping this node will break quorum and pause all VMs; waiting briefly in case other nodes are also shutting down"
                                : "delaying shutdown: other nodes need this node's vote until their guests have powered off");
                loggedReason = reason;
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    DelayReason delayReason() {
        if (!directory.selfNode().voter()) {
            return DelayReason.NONE;
        }
        long voterCount = directory.nodes().stream().filter(Node::voter).count();
        int remainingVoters = 0;
        var reason = DelayReason.NONE;
        for (var node : directory.nodes()) {
            if (node.name().equals(directory.self())) {
                continue;
            }
            try {
                boolean shuttingDown =
                        LivenessPortClient.query(node, peerPort, LivenessPort.SHUTDOWN_STATUS_REQUEST)
                                .equals(LivenessPort.SHUTTING_DOWN_REPLY);
                remainingVoters += node.voter() && !shuttingDown ? 1 : 0;
                if (runsVms.test(node.name()) && reason != DelayReason.GUESTS_POWERING_OFF) {
                    reason = shuttingDown ? DelayReason.GUESTS_POWERING_OFF : DelayReason.QUORUM_NEEDED;
                }
            } catch (IOException _) {
                // It is off already, or nobody can wait for it.
            }
        }
        return 2L * remainingVoters > voterCount ? DelayReason.NONE : reason;
    }
}
