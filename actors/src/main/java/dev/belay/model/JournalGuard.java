package dev.belay.model;

/**
 * Accompanies an event to check or change a server's status. The journal (the cluster's replicated
 * event log) applies the guard and stores the event in one atomic step (safety.md 3). One entity's
 * event can thus depend on another entity's state. Each guard is named after what its event does to
 * a server's {@link Incarnation}.
 */
public sealed interface JournalGuard {
    ServerName server();

    Incarnation incarnation();

    /** Describes the guard in a refusal. Voters store this text, so all builds must agree on it. */
    default String wireText() {
        return "%s[server=%s, incarnation=%s]"
                .formatted(WireNames.of(getClass()), server(), incarnation());
    }

    /**
     * Accompanies the grant of a {@link ReplicaId}. Accepted only if {@code incarnation} is the
     * server's latest and is neither suspect nor fenced.
     */
    record Grants(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Records the incarnation as the server's latest, and as not fenced. Rejected unless it is
     * newer than the previous incarnation.
     */
    record Admits(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Marks the incarnation as suspected of having failed. It gets no leases or run rights until a
     * {@link Trusts} guard is stored. Accepted only if the incarnation is the server's latest and
     * is not fenced.
     */
    @WireName("Doubts")
    record Suspects(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Allows a suspect incarnation to receive leases and run rights again. Accepted under the same
     * conditions as {@link Suspects}.
     */
    record Trusts(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Permanently denies leases and run rights to this incarnation and all older incarnations.
     * Never rejected.
     */
    record Fences(ServerName server, Incarnation incarnation) implements JournalGuard {}
}
