package dev.belay.persistence.raft.store;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.StoredEvent;
import java.util.List;

/**
 * The state machine's reply to a command or query. Replies to commands are replicated state, so
 * their text must not change between releases.
 */
public sealed interface JournalReply {
    record Done() implements JournalReply {}

    /** Another writer has already used the sequence number. Nothing was stored. */
    record Conflict(long highestSequenceNr) implements JournalReply {}

    /** A precondition of the append does not hold. Nothing was stored. */
    record GuardRefused(String reason) implements JournalReply {}

    record FoundingGranted(long generation) implements JournalReply {}

    record FoundingRefused(String reason) implements JournalReply {}

    record Events(List<StoredEvent> events) implements JournalReply {}

    record HighestSequenceNr(long sequenceNr) implements JournalReply {}

    @SuppressWarnings("ArrayRecordComponent")
    record Snapshot(long sequenceNr, long timestamp, byte[] bytes) implements JournalReply {}

    record NoSnapshot() implements JournalReply {}

    record Lease(Verdict verdict) implements JournalReply {}

    record History(List<HistoryEntry> entries) implements JournalReply {}

    /**
     * The journal's overall state.
     *
     * @param newestOffset the offset of the newest event across all entities
     * @param generation a counter that increases whenever a new Pekko cluster is formed
     * @param version the cluster version
     */
    record Status(long newestOffset, long generation, int version) implements JournalReply {}

    record VoterRegistration(VoterTable.Registration registration) implements JournalReply {}

    /** The request is not valid in this version. Nothing was stored. */
    record Malformed(String reason) implements JournalReply {}
}
