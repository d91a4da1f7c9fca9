package dev.belay.model;

/**
 * Checks or changes a server's status when an event is stored. The journal (the cluster's
 * replicated event log) applies the guard and stores the event in one atomic step (safety rule 3).
 * If the guard is rejected, the event is not stored.
 *
 * <p>Each guard refers to an {@link Incarnation}, the generation number under which the server was
 * admitted to the cluster.
 */
public sealed interface JournalGuard {
    ServerName server();

    Incarnation incarnation();

    /**
     * Returns the guard's description for a rejection message. All builds must produce the same
     * text, because it becomes part of the state that the Raft voters replicate.
     */
    default String wireText() {
        return "%s[server=%s, incarnation=%s]"
                .formatted(WireNames.of(getClass()), server(), incarnation());
    }

    /**
     * Accompanies an event that permits a server to run a VM. Accepted only if {@code incarnation}
     * is the server's latest and is neither suspect nor fenced.
     */
    record Grants(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Records the incarnation as the server's latest, and as not fenced. Rejected unless it is
     * newer than the previous incarnation.
     */
    record Admits(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Marks the incarnation as suspected of having failed. It gets no leases and no permission to
     * start VMs until a {@link Trusts} guard is stored. Accepted only if the incarnation is the
     * server's latest and is not fenced.
     */
    @WireName("Doubts")
    record Suspects(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Allows a suspect incarnation to receive leases and start VMs again. Accepted under the same
     * conditions as {@link Suspects}.
     */
    record Trusts(ServerName server, Incarnation incarnation) implements JournalGuard {}

    /**
     * Permanently denies leases and VM starts to this incarnation and all older incarnations. Never
     * rejected.
     */
    record Fences(ServerName server, Incarnation incarnation) implements JournalGuard {}
}
