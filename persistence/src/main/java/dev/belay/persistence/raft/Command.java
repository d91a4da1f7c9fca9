package dev.belay.persistence.raft;

import dev.belay.model.JournalGuard;
import java.util.List;
import java.util.UUID;

/** A change of the journal: it goes through the Raft log and is applied by each voter alike. */
sealed interface Command {
    /**
     * Stores events of one entity, all or none.
     *
     * @param writer the life of the entity that writes, for diagnosis
     * @param inHistory whether the events get a place in the global order. The writer says so, not the
     *     state machine: voters of different versions must agree.
     */
    record Append(
            String persistenceId,
            String writer,
            boolean inHistory,
            List<StoredEvent> events,
            List<JournalGuard> guards)
            implements Command {}

    /** Forgets the entity's events up to here, in replay and in the global order. */
    record DeleteTo(String persistenceId, long sequenceNr) implements Command {}

    @SuppressWarnings("ArrayRecordComponent")
    record SaveSnapshot(String persistenceId, long sequenceNr, long timestamp, byte[] bytes)
            implements Command {}

    record DeleteSnapshots(String persistenceId, SnapshotRange range) implements Command {}

    record RecordBoot(String node, UUID runId) implements Command {}

    /**
     * @param requireAllVoters granted only if every voter booted anew, not just a majority of them
     */
    record FoundCluster(String node, UUID runId, boolean requireAllVoters) implements Command {}

    record RecordJoin(String node, UUID runId) implements Command {}

    /** A voter says that from now on what it acknowledges counts. */
    record RegisterVoter(String voter) implements Command {}

    /** A voter that lost its data may begin anew: what it acknowledged is counted no longer. */
    record ReadmitVoter(String voter) implements Command {}

    /** All nodes understand this cluster version by now. Nobody goes back from there. */
    record UpgradeVersion(int version) implements Command {}
}
