package dev.belay.cluster.liveness;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports clock skew by polling the {@link LivenessPort} of the other nodes.
 *
 * <p>If an operator has disarmed (temporarily disabled) automatic failover, each reply also states
 * how much longer failover stays disarmed. A node that started during that period initializes its
 * {@link DisarmCountdown} from this value.
 */
public final class PeerClockMonitor extends PeerPoller<Duration> {
    private static final Logger LOG = LoggerFactory.getLogger(PeerClockMonitor.class);

    private static final Duration SKEW_TOLERANCE = Duration.ofSeconds(2);

    private final DisarmCountdown disarmCountdown;

    public PeerClockMonitor(
            NodeDirectory directory, int livenessPort, DisarmCountdown disarmCountdown) {
        super(directory, livenessPort, LivenessPort.TIME_REQUEST, EvictionPolicy.IF_UNREACHABLE);
        this.disarmCountdown = disarmCountdown;
    }

    /**
     * Returns how far the given node's clock is ahead of the local clock (negative if behind), or
     * empty if the skew is negligible or the node is unreachable.
     */
    public Optional<Duration> clockSkew(ServerName node) {
        return cachedValue(node).filter(skew -> skew.abs().compareTo(SKEW_TOLERANCE) >= 0);
    }

    @Override
    Optional<Duration> onReply(ServerName peer, String reply, Duration roundTrip) {
        long midpointMillis = System.currentTimeMillis() - roundTrip.toMillis() / 2;
        // A reply that waited for CPU time would look like skew.
        return LivenessPort.TimeReply.parse(reply)
                .filter(_ -> roundTrip.compareTo(SKEW_TOLERANCE) < 0)
                .map(timeReply -> {
                    disarmCountdown.start(
                            timeReply.disarmRemaining().periodNumber(),
                            timeReply.disarmRemaining().duration());
                    var skew = Duration.ofMillis(timeReply.clockMillis() - midpointMillis);
                    warnOfNewSkew(peer, skew);
                    return skew;
                });
    }

    /** A beacon's time is imprecise, but reveals a clock that has drifted or was set. */
    @Override
    Optional<Duration> whenUnchanged(Duration cached, NodeSummary summary) {
        var change = cached.minusMillis(summary.clockMillis() - System.currentTimeMillis()).abs();
        return Optional.of(cached).filter(_ -> change.compareTo(SKEW_TOLERANCE.dividedBy(4)) < 0);
    }

    private void warnOfNewSkew(ServerName peer, Duration skew) {
        if (skew.abs().compareTo(SKEW_TOLERANCE) >= 0 && clockSkew(peer).isEmpty()) {
            LOG.warn(
                    "clock on {} is {} s {} this node's, so timelines will be inconsistent. Synchronize all nodes with NTP",
                    peer,
                    skew.abs().plusMillis(500).toSeconds(),
                    skew.isNegative() ? "behind" : "ahead of");
        }
    }
}
