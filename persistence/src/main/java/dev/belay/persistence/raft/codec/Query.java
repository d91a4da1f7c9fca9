package dev.belay.persistence.raft.codec;

/** A read-only request to the journal. */
public sealed interface Query {
    /** Reads an entity's events. The byte limit is approximate. */
    record Events(String persistenceId, long from, long to, int maxEvents, int maxBytes)
            implements Query {}

    record HighestSequenceNr(String persistenceId) implements Query {}

    record LoadSnapshot(String persistenceId, SnapshotRange range) implements Query {}

    /**
     * Renews a server's lease, its short-lived permission to run VMs. A renewal stores nothing, so
     * it is a query.
     */
    record RenewLease(String server, long incarnation) implements Query {}

    /** Reads the events of all entities in journal order, starting at offset {@code from}. */
    record History(long from, int maxEvents, int maxBytes) implements Query {}

    record Status() implements Query {}

    /** Asks whether a voter has participated in the journal before. */
    record VoterRegistration(String voter) implements Query {}
}
