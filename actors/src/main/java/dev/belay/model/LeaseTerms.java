package dev.belay.model;

import java.time.Duration;

/**
 * The times of leases, on which all servers of a cluster must agree: one server counts how long its
 * own lease lasts, and another how long it waits for the end of that. So the journal keeps with
 * each server the terms that it has.
 *
 * @param margin waited on top of the duration before a lease counts as over: the drift of two
 *     clocks over it, and something for safety
 */
public record LeaseTerms(Duration duration, Duration renewal, Duration margin) {
    /**
     * How long a half of a pair may live after its partner's last word, whatever its lease, while
     * its node's process starts anew because it was out of the cluster. This is several times what
     * a process takes to start, join, and hear its partner again. It is the same on every server,
     * and long enough for any clock's drift to vanish in what is waited on top.
     */
    public static final Duration NODE_RESTART_GRACE = Duration.ofSeconds(20);

    private static final Duration NODE_RESTART_GRACE_WITH_MARGIN = NODE_RESTART_GRACE.plusSeconds(1);

    /** How long to wait until no lease of these terms can be live any more. */
    public Duration expiryWait() {
        return duration.plus(margin);
    }

    /**
     * How long to wait until nobody can live by the word of a half that has ended.
     *
     * @param leaseWait how long to wait until no lease is live
     */
    public static Duration vouchExpiryWait(Duration leaseWait) {
        return leaseWait.compareTo(NODE_RESTART_GRACE_WITH_MARGIN) > 0 ? leaseWait : NODE_RESTART_GRACE_WITH_MARGIN;
    }

    /** The terms as they stand in the configuration file. */
    public String toConfigString() {
        return "duration = %d ms, renew-interval = %d ms, margin = %d ms"
                .formatted(duration.toMillis(), renewal.toMillis(), margin.toMillis());
    }
}
