package dev.belay.model;

import java.time.Duration;

/**
 * The timing parameters of a lease, a server's short-lived permission to run VMs.
 *
 * <p>All servers must use the same values. Otherwise one server could treat a lease as expired
 * while its holder is using it. The journal records each server's terms, so that a difference can
 * be detected.
 *
 * <p>The two replicas of a lockstep VM can keep running after their leases expire. Each replica
 * vouches for its peer: it confirms that lockstep is intact, which extends the time that the peer
 * may run.
 *
 * @param margin the additional wait before a lease counts as expired; it covers clock drift plus a
 *     safety allowance
 */
public record LeaseTerms(
        Duration duration, @WireName("renewal") Duration renewalInterval, Duration margin) {
    /**
     * How long a lockstep replica may run without a lease after its peer last vouched for it.
     *
     * <p>A node process restarts when it drops out of the cluster, and this period keeps the VM
     * running meanwhile. Restarting, rejoining and reconnecting to the peer together take only a
     * fraction of the period.
     *
     * <p>The period is the same on every server, so waiting it out requires only a margin for clock
     * drift.
     */
    public static final Duration NODE_RESTART_GRACE = Duration.ofSeconds(20);

    private static final Duration NODE_RESTART_GRACE_WITH_MARGIN =
            NODE_RESTART_GRACE.plusSeconds(1);

    /** Returns how long to wait until every lease with these terms has expired. */
    public Duration expiryWait() {
        return duration.plus(margin);
    }

    /**
     * Returns the longest time that a lockstep replica can keep running after its peer has
     * terminated and thus stopped vouching for it.
     *
     * @param leaseWait how long to wait until every lease has expired
     */
    public static Duration maxRunTimeAfterPeerExit(Duration leaseWait) {
        return leaseWait.compareTo(NODE_RESTART_GRACE_WITH_MARGIN) > 0
                ? leaseWait
                : NODE_RESTART_GRACE_WITH_MARGIN;
    }

    /** Formats the terms as they appear in the configuration file. */
    public String toConfigString() {
        return "duration = %d ms, renew-interval = %d ms, margin = %d ms"
                .formatted(duration.toMillis(), renewalInterval.toMillis(), margin.toMillis());
    }
}
