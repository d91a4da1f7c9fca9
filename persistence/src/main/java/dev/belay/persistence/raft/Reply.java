package dev.belay.persistence.raft;

import dev.belay.cluster.LeaseAuthority.Verdict;
import java.util.List;

/**
 * The state machine's reply to a command or query. Replies to commands are replicated state, so
 * their text must not change between releases.
 */
sealed interface Reply {
    record Done() implements Reply {}

    /** The sequence number is taken: somebody else wrote. Nothing was stored. */
    record Conflict(long highest) implements Reply {}

    /** A guard does not hold. Nothing was stored. */
    record GuardRefused(String why) implements Reply {}

    record FoundGranted(long generation) implements Reply {}

    record FoundRefused(String why) implements Reply {}

    record Events(List<StoredEvent> events) implements Reply {}

    record Highest(long sequenceNr) implements Reply {}

    @SuppressWarnings("ArrayRecordComponent")
    record Snapshot(long sequenceNr, long timestamp, byte[] bytes) implements Reply {}

    record NoSnapshot() implements Reply {}

    record Lease(Verdict verdict) implements Reply {}

    record History(List<HistoryEntry> entries) implements Reply {}

    /**
     * @param version the cluster's
     */
    record Status(long newestOffset, long generation, int version) implements Reply {}

    record Standing(VoterRegister.Standing standing) implements Reply {}

    /** The request is not one of this version's. Nothing was stored. */
    record Malformed(String why) implements Reply {}
}
