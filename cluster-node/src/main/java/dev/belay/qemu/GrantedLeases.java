package dev.belay.qemu;

import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.os.BootClock;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Until when the quorum lets this server run what it runs, for each of its incarnations. */
final class GrantedLeases {
    /** Instead of a deadline. The incarnation stays known, so that it can be declared over. */
    private static final long NO_DEADLINE = 0;

    private final Duration watchdogKillBudget;
    private final Map<Incarnation, Long> deadlines = new ConcurrentHashMap<>();

    /**
     * Incarnations that a clean ended: nothing of them starts or is extended again (safety.md 1).
     */
    private final Set<Incarnation> endedIncarnations = ConcurrentHashMap.newKeySet();

    GrantedLeases(Duration watchdogKillBudget) {
        this.watchdogKillBudget = watchdogKillBudget;
    }

    /**
     * @param deadline on CLOCK_BOOTTIME
     * @return false when the incarnation is over
     */
    boolean grant(Incarnation incarnation, long deadline) {
        if (hasEnded(incarnation)) {
            return false;
        }
        deadlines.merge(incarnation, deadline, Math::max);
        return true;
    }

    Optional<Long> deadline(Incarnation incarnation) {
        return Optional.ofNullable(deadlines.get(incarnation))
                .filter(deadline -> deadline != NO_DEADLINE);
    }

    /** The deadline of the right's lease; refuses when that is over or as good as over. */
    long requireValid(RunRight runRight) {
        var deadline = hasEnded(runRight.incarnation()) ? null : deadlines.get(runRight.incarnation());
        if (deadline == null || deadline - BootClock.nanos() < 2 * watchdogKillBudget.toNanos()) {
            throw new HypervisorException(
                    runRight
                            + " cannot start: this server has no valid lease for "
                            + runRight.incarnation()
                            + ". The server must be able to reach a quorum of voting nodes.",
                    true);
        }
        return deadline;
    }

    /** What was granted so far counts no more; the next grant does. */
    void invalidateAll() {
        deadlines.replaceAll((_, _) -> NO_DEADLINE);
    }

    boolean hasEnded(Incarnation incarnation) {
        return endedIncarnations.contains(incarnation);
    }

    void endAllIncarnations() {
        endedIncarnations.addAll(deadlines.keySet());
    }
}
