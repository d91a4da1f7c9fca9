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
    private static final long FORGOTTEN = 0;

    private final Duration killBudget;
    private final Map<Incarnation, Long> deadlines = new ConcurrentHashMap<>();

    /**
     * Incarnations that a clean ended: nothing of them starts or is extended again (safety.md 1).
     */
    private final Set<Incarnation> over = ConcurrentHashMap.newKeySet();

    GrantedLeases(Duration killBudget) {
        this.killBudget = killBudget;
    }

    /**
     * @param deadline on CLOCK_BOOTTIME
     * @return false when the incarnation is over
     */
    boolean grant(Incarnation incarnation, long deadline) {
        if (isOver(incarnation)) {
            return false;
        }
        deadlines.merge(incarnation, deadline, Math::max);
        return true;
    }

    Optional<Long> granted(Incarnation incarnation) {
        return Optional.ofNullable(deadlines.get(incarnation))
                .filter(deadline -> deadline != FORGOTTEN);
    }

    /** The deadline of the right's lease; refuses when that is over or as good as over. */
    long requireLive(RunRight right) {
        var deadline = isOver(right.incarnation()) ? null : deadlines.get(right.incarnation());
        if (deadline == null || deadline - BootClock.nanos() < 2 * killBudget.toNanos()) {
            throw new HypervisorException(
                    right
                            + " cannot start: this server has no valid lease for "
                            + right.incarnation()
                            + ". The server must be able to reach a quorum of voting nodes.",
                    true);
        }
        return deadline;
    }

    /** What was granted so far counts no more; the next grant does. */
    void forget() {
        deadlines.replaceAll((_, _) -> FORGOTTEN);
    }

    boolean isOver(Incarnation incarnation) {
        return over.contains(incarnation);
    }

    void endAll() {
        over.addAll(deadlines.keySet());
    }
}
