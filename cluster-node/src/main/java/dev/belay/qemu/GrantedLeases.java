package dev.belay.qemu;

import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.os.BootClock;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Holds the lease deadline of each incarnation (generation) of this server. A lease is the quorum's
 * time-limited permission to run VMs.
 */
final class GrantedLeases {
    /**
     * Marks an invalidated lease. Its entry is kept so that {@link #endAllIncarnations} finds the
     * incarnation.
     */
    private static final long NO_DEADLINE = 0;

    private final Duration watchdogKillBudget;
    private final Map<Incarnation, Long> deadlines = new ConcurrentHashMap<>();

    /**
     * Incarnations that the server ended by killing all its VMs. An ended incarnation never starts
     * a VM or accepts a lease again (safety rule 1).
     */
    private final Set<Incarnation> endedIncarnations = ConcurrentHashMap.newKeySet();

    GrantedLeases(Duration watchdogKillBudget) {
        this.watchdogKillBudget = watchdogKillBudget;
    }

    /**
     * Records a lease grant.
     *
     * @param deadline in nanoseconds on CLOCK_BOOTTIME
     * @return false if the incarnation has ended
     */
    boolean recordGrant(Incarnation incarnation, long deadline) {
        if (hasIncarnationEnded(incarnation)) {
            return false;
        }
        deadlines.merge(incarnation, deadline, Math::max);
        return true;
    }

    Optional<Long> deadline(Incarnation incarnation) {
        return Optional.ofNullable(deadlines.get(incarnation))
                .filter(deadline -> deadline != NO_DEADLINE);
    }

    /**
     * Returns the deadline of the lease under which the VM is to run. Throws if that lease has
     * expired or is about to expire.
     */
    long requireValidDeadline(ReplicaId replicaId) {
        var deadline =
                hasIncarnationEnded(replicaId.incarnation())
                        ? null
                        : deadlines.get(replicaId.incarnation());
        if (deadline == null || deadline - BootClock.nanos() < 2 * watchdogKillBudget.toNanos()) {
            throw new HypervisorException(
                    replicaId
                            + " cannot start: this server has no valid lease for "
                            + replicaId.incarnation()
                            + ". The server must be able to reach a quorum of voting nodes.",
                    true);
        }
        return deadline;
    }

    /** Invalidates all leases granted so far. Later grants are still accepted. */
    void invalidateAll() {
        deadlines.replaceAll((_, _) -> NO_DEADLINE);
    }

    boolean hasIncarnationEnded(Incarnation incarnation) {
        return endedIncarnations.contains(incarnation);
    }

    void endAllIncarnations() {
        endedIncarnations.addAll(deadlines.keySet());
    }
}
