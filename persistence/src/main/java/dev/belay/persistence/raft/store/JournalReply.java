package dev.belay.persistence.raft.store;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.StoredEvent;
import java.util.List;
import java.util.Optional;

/**
 * The Raft state machine's reply to a journal command or query. The text of a command's reply must
 * not change between releases, because it is stored in the replicated state, which must be
 * identical on all voters.
 */
public sealed interface JournalReply {
    record Done() implements JournalReply {}

    /** Another writer has already used the sequence number. Nothing was stored. */
    record Conflict(long highestSequenceNr) implements JournalReply {}

    /**
     * A precondition of an append or a version upgrade does not hold. The command had no effect.
     */
    record GuardRefused(String reason) implements JournalReply {}

    /** The requesting node may form a new Pekko cluster. */
    record FoundingGranted(long generation) implements JournalReply {}

    record FoundingRefused(String reason) implements JournalReply {}

    record Events(List<StoredEvent> events) implements JournalReply {}

    record HighestSequenceNr(long sequenceNr) implements JournalReply {}

    @SuppressWarnings("ArrayRecordComponent")
    record Snapshot(long sequenceNr, long timestamp, byte[] bytes) implements JournalReply {}

    record NoSnapshot() implements JournalReply {}

    /** The answer to a server's lease renewal. */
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

    /** The requested events were trimmed, along with the whole history up to the offset. */
    record Trimmed(long offset) implements JournalReply {}

    /**
     * The history has the offsets above {@code trimmedTo}.
     *
     * @param scrubbedTo how far it was trimmed at the last {@code Scrub}
     */
    record Extent(long trimmedTo, long scrubbedTo, long newestOffset) implements JournalReply {}

    record Entities(List<String> persistenceIds) implements JournalReply {}

    /**
     * A file of the archive.
     *
     * @param skippedTo the end of the last file that was too old, or 0
     * @param file empty if the archive has nothing newer
     */
    @SuppressWarnings("ArrayRecordComponent")
    record Archived(long skippedTo, Optional<ArchiveFile> file, byte[] content)
            implements JournalReply {}

    /** The request is not valid in this version. Nothing was stored. */
    record Malformed(String reason) implements JournalReply {}
}
