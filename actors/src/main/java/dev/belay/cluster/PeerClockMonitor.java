package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the other nodes say of time, asked every few seconds over their {@link LivenessPort}: how far
 * their clocks are from this node's, for people; and what is left of a disarming that began before
 * this process did.
 */
public final class PeerClockMonitor extends PeerPoller<Duration> {
    private static final Logger LOG = LoggerFactory.getLogger(PeerClockMonitor.class);

    /** A smaller difference misleads nobody who reads a report. */
    private static final Duration SKEW_TOLERANCE = Duration.ofSeconds(2);

    private final DisarmCountdown disarmCountdown;

    /**
     * @param livenessPort that of the other nodes' lifelines
     */
    public PeerClockMonitor(NodeDirectory directory, int livenessPort, DisarmCountdown disarmCountdown) {
        super(directory, livenessPort, LivenessPort.TIME_REQUEST, EvictionPolicy.IF_UNREACHABLE);
        this.disarmCountdown = disarmCountdown;
    }

    /**
     * How far this node's clock is ahead of ours; negative: behind. Empty: hardly at all, or the
     * node does not answer.
     */
    public Optional<Duration> clockSkew(ServerName node) {
        return cached(node).filter(skew -> skew.abs().compareTo(SKEW_TOLERANCE) >= 0);
    }

    @Override
    Optional<Duration> onReply(ServerName peer, String reply, Duration roundTrip) {
        long midpointMillis = System.currentTimeMillis() - roundTrip.toMillis() / 2;
        return LivenessPort.TimeReply.parse(reply)
                .map(time -> {
                    disarmCountdown.start(time.disarmRemaining().number(), time.disarmRemaining().duration());
                    var skew = Duration.ofMillis(time.clockMillis() - midpointMillis);
                    warnOfNewSkew(peer, skew);
                    return skew;
                });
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
