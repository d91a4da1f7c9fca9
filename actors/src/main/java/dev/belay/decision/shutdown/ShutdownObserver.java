package dev.belay.decision.shutdown;

import dev.belay.decision.shutdown.ClusterShutdown.Participant;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * What one node process knows about the timing of a cluster shutdown (safety rule 39). The nodes'
 * wall clocks may differ, so they are used only if the node may have missed the beginning. All
 * durations are readings of the process's monotonic clock.
 *
 * @param sawBeginning whether the node learned of the shutdown before any machine could have
 *     powered off and booted again
 * @param upToDateFrom when the node's copy of the cluster log can be trusted again after a gap in
 *     its contact with the quorum
 */
public record ShutdownObserver(
        ClusterShutdown shutdown,
        boolean sawBeginning,
        Duration now,
        Duration began,
        Duration participantsChanged,
        Duration lastContact,
        Duration upToDateFrom) {
    /** Longer than an election. */
    private static final Duration MAX_CONTACT_GAP = Duration.ofSeconds(5);

    private static final Duration CATCH_UP_TIME = Duration.ofSeconds(10);
    private static final Duration MAX_MISSED_TIME = Duration.ofSeconds(20);

    /** Returns the state of a process that has just replayed the cluster log. */
    public static ShutdownObserver start(
            ClusterShutdown shutdown, Duration now, Instant wallClock) {
        return new ShutdownObserver(
                shutdown, false, now, now.minus(age(shutdown, wallClock)), now, now, now);
    }

    private static Duration age(ClusterShutdown shutdown, Instant wallClock) {
        var age = Duration.between(shutdown.beganAt(), wallClock);
        return age.isNegative() ? Duration.ZERO : age;
    }

    public ShutdownObserver observe(
            ClusterShutdown current, boolean hasQuorum, Duration time, Instant wallClock) {
        var trustedFrom =
                time.minus(lastContact).compareTo(MAX_CONTACT_GAP) > 0
                        ? time.plus(CATCH_UP_TIME)
                        : upToDateFrom;
        boolean isNew = !current.beganAt().equals(shutdown.beganAt());
        var missed = time.compareTo(trustedFrom) >= 0 ? Duration.ZERO : age(current, wallClock);
        return new ShutdownObserver(
                current,
                isNew ? missed.compareTo(MAX_MISSED_TIME) <= 0 : sawBeginning,
                time,
                isNew ? time.minus(missed) : began,
                isNew || !current.participants().equals(shutdown.participants())
                        ? time
                        : participantsChanged,
                hasQuorum ? time : lastContact,
                trustedFrom);
    }

    public ShutdownSchedule schedule() {
        return new ShutdownSchedule(shutdown, now.minus(began));
    }

    /** Returns the time since the participants last changed. */
    public Duration settledFor() {
        return now.minus(participantsChanged);
    }

    /**
     * Returns what the node should report: that it joins the shutdown, or that it has booted since.
     *
     * @param wasRequestedHere such a node joins even if it has only just started
     */
    public Optional<Participant> dueReport(
            ServerName node, String bootId, boolean wasRequestedHere, boolean isReadyForVms) {
        var known = shutdown.participant(node);
        if (known.isEmpty()) {
            return (sawBeginning || wasRequestedHere) && !shutdown.hasAnyNodeReturned()
                    ? Optional.of(new Participant(node, bootId, false))
                    : Optional.empty();
        }
        return known.filter(self ->
                        !self.bootId().equals(bootId) && !self.hasReturned() && isReadyForVms)
                .map(self -> new Participant(node, self.bootId(), true));
    }
}
