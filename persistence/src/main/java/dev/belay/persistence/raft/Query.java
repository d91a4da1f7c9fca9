package dev.belay.persistence.raft;

/** A question to the journal; changes nothing. */
sealed interface Query {
    /** At most {@code maxEvents} events, and no more after about {@code maxBytes}. */
    record Events(String persistenceId, long from, long to, int maxEvents, int maxBytes)
            implements Query {}

    record HighestSequenceNr(String persistenceId) implements Query {}

    record LoadSnapshot(String persistenceId, SnapshotRange range) implements Query {}

    record RenewLease(String server, long incarnation) implements Query {}

    record History(long from, int maxEvents, int maxBytes) implements Query {}

    record Status() implements Query {}

    /** How a voter stands. */
    record VoterRegistration(String voter) implements Query {}
}
