package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.feature.NodeContext;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * Times a cluster shutdown on this node's monotonic clock, because the nodes' wall clocks may
 * differ.
 */
final class ShutdownClock {
    private final NodeContext node;
    private Optional<ClusterShutdown> last = Optional.empty();
    private TimeMark firstSeen = TimeMark.now();
    private TimeMark participantsChanged = TimeMark.now();
    private Duration missedTime = Duration.ZERO;
    private boolean sawBeginning;
    private Instant requestedHere = Instant.MIN;

    /**
     * The shutdown at one moment.
     *
     * @param sawBeginning false if the shutdown began before this process started
     * @param settledFor the time since the participants last changed
     */
    record Reading(ShutdownSchedule schedule, boolean sawBeginning, Duration settledFor) {}

    ShutdownClock(NodeContext node) {
        this.node = node;
    }

    /**
     * A node that is asked to shut the cluster down takes part, even if it has only just started.
     */
    synchronized void onRequested(Instant beganAt) {
        requestedHere = beganAt;
    }

    /**
     * Returns empty while the cluster log is replayed, because that passes through past shutdowns.
     */
    synchronized Optional<Reading> read() {
        if (!node.isStartupReplayDone().getAsBoolean()) {
            return Optional.empty();
        }
        var shutdown = node.reader().state(Singletons.SHUTDOWN);
        boolean isNew =
                last.filter(previous -> previous.beganAt().equals(shutdown.beganAt())).isEmpty();
        if (isNew) {
            sawBeginning = last.isPresent();
            firstSeen = TimeMark.now();
            var age = Duration.between(shutdown.beganAt(), Instant.now());
            missedTime = sawBeginning || age.isNegative() ? Duration.ZERO : age;
        }
        if (isNew || !last.orElseThrow().participants().equals(shutdown.participants())) {
            participantsChanged = TimeMark.now();
        }
        last = Optional.of(shutdown);
        return Optional.of(
                new Reading(
                        new ShutdownSchedule(shutdown, missedTime.plus(firstSeen.elapsed())),
                        sawBeginning || requestedHere.equals(shutdown.beganAt()),
                        participantsChanged.elapsed()));
    }
}
