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

    /** Asks which part of the history is left. Needs cluster version 5, as do the next two. */
    record Extent() implements Query {}

    /** Lists the entities whose IDs have the prefix, sorted. */
    record Entities(String prefix) implements Query {}

    /**
     * Reads a voter's first archive file that ends at or after an offset.
     *
     * @param sinceSecond skips the files whose events are all older than this epoch second
     */
    record Archive(long from, long sinceSecond) implements Query {}

    /** Asks whether a voter has participated in the journal before. */
    record VoterRegistration(String voter) implements Query {}
}
