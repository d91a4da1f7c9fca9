package dev.belay.cluster;

import dev.belay.model.ServerName;
import dev.belay.os.PeriodicTask;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the other nodes say of time, asked every few seconds over their {@link Lifeline}: how far
 * their clocks are from this node's, for people; and what is left of a disarming that began before
 * this process did.
 */
public final class TimeOfOthers {
    private static final Logger LOG = LoggerFactory.getLogger(TimeOfOthers.class);

    /** A smaller difference misleads nobody who reads a report. */
    private static final Duration TOLERATED = Duration.ofSeconds(2);

    private final NodeDirectory directory;
    private final int port;
    private final DisarmCountdown disarm;

    /** How far other clocks are ahead; only of those that are too far off. */
    private final Map<ServerName, Duration> ahead = new ConcurrentHashMap<>();

    /**
     * @param port that of the other nodes' lifelines
     */
    public TimeOfOthers(NodeDirectory directory, int port, DisarmCountdown disarm) {
        this.directory = directory;
        this.port = port;
        this.disarm = disarm;
    }

    /** Returns the task that polls the other nodes. */
    public PeriodicTask task() {
        return AskingOthers.task("time-of-others", directory, this::ask);
    }

    /**
     * How far this node's clock is ahead of ours; negative: behind. Empty: hardly at all, or the
     * node does not answer.
     */
    public Optional<Duration> ahead(ServerName node) {
        return Optional.ofNullable(ahead.get(node));
    }

    void ask(NodeDirectory.Node other) {
        try {
            long clock = System.currentTimeMillis();
            long asked = System.nanoTime();
            var line = AskingOthers.answer(other, port, Lifeline.ASK_TIME);
            var took = Duration.ofNanos(System.nanoTime() - asked);
            Lifeline.Time.of(line)
                    .ifPresent(time -> {
                        disarm.heard(time.disarm().number(), time.disarm().left());
                        compare(
                                other.name(),
                                Duration.ofMillis(time.clockMillis() - clock)
                                        .minus(took.dividedBy(2)));
                    });
        } catch (IOException _) {
            // There is no clock to compare. Whether that node is lost is for others to say.
            ahead.remove(other.name());
        }
    }

    private void compare(ServerName other, Duration difference) {
        if (difference.abs().compareTo(TOLERATED) < 0) {
            ahead.remove(other);
        } else if (ahead.put(other, difference) == null) {
            LOG.warn(
                    "clock on {} is {} s {} this node's, so timelines will be inconsistent. Synchronize all nodes with NTP",
                    other,
                    difference.abs().plusMillis(500).toSeconds(),
                    difference.isNegative() ? "behind" : "ahead of");
        }
    }
}
