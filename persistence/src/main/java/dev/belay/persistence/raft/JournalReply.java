package dev.belay.persistence.raft;

import dev.belay.cluster.LeaseAuthority.Verdict;
import java.util.List;

/**
 * The state machine's reply to a command or query. Replies to commands are replicated state, so
 * their text must not change between releases.
 */
sealed interface JournalReply {
    record Done() implements JournalReply {}

    /** The sequence number is taken: somebody else wrote. Nothing was stored. */
    record Conflict(long highestSequenceNr) implements JournalReply {}

    /** A guard does not hold. Nothing was stored. */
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
     * @param version the cluster's
     */
    record Status(long newestOffset, long generation, int version) implements JournalReply {}

    record VoterRegistration(VoterTable.Registration registration) implements JournalReply {}

    /** The request is not one of this version's. Nothing was stored. */
    record Malformed(String reason) implements JournalReply {}
}
