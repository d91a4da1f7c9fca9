package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the other nodes say of time, asked every few seconds over their {@link Lifeline}: how far
 * their clocks are from this node's, for people; and what is left of a disarming that began before
 * this process did.
 */
public final class TimeOfOthers extends PeerPoller<Duration> {
    private static final Logger LOG = LoggerFactory.getLogger(TimeOfOthers.class);

    /** A smaller difference misleads nobody who reads a report. */
    private static final Duration TOLERATED = Duration.ofSeconds(2);

    private final DisarmCountdown disarm;

    /**
     * @param port that of the other nodes' lifelines
     */
    public TimeOfOthers(NodeDirectory directory, int port, DisarmCountdown disarm) {
        super(directory, port, Lifeline.ASK_TIME, Eviction.IF_UNREACHABLE);
        this.disarm = disarm;
    }

    /**
     * How far this node's clock is ahead of ours; negative: behind. Empty: hardly at all, or the
     * node does not answer.
     */
    public Optional<Duration> ahead(ServerName node) {
        return cached(node).filter(offset -> offset.abs().compareTo(TOLERATED) >= 0);
    }

    @Override
    Optional<Duration> onReply(ServerName peer, String reply, Duration roundTrip) {
        long midpointMillis = System.currentTimeMillis() - roundTrip.toMillis() / 2;
        return Lifeline.Time.of(reply)
                .map(time -> {
                    disarm.heard(time.disarm().number(), time.disarm().left());
                    var offset = Duration.ofMillis(time.clockMillis() - midpointMillis);
                    warnOfNewSkew(peer, offset);
                    return offset;
                });
    }

    private void warnOfNewSkew(ServerName other, Duration difference) {
        if (difference.abs().compareTo(TOLERATED) >= 0 && ahead(other).isEmpty()) {
            LOG.warn(
                    "clock on {} is {} s {} this node's, so timelines will be inconsistent. Synchronize all nodes with NTP",
                    other,
                    difference.abs().plusMillis(500).toSeconds(),
                    difference.isNegative() ? "behind" : "ahead of");
        }
    }
}
