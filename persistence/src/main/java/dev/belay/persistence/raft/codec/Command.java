package dev.belay.persistence.raft.codec;

import dev.belay.model.JournalGuard;
import java.util.List;
import java.util.UUID;

/**
 * A change to the journal, the cluster's event store. Commands are replicated through the Raft log,
 * and every voter applies them identically.
 */
public sealed interface Command {
    /**
     * Atomically stores events of one entity.
     *
     * @param writer identifies the writing entity instance, for diagnostics
     * @param inHistory whether the events also appear in the history, the ordered list of all
     *     entities' events. The node that submits the command decides this, because voters running
     *     different versions might decide differently.
     */
    record Append(
            String persistenceId,
            String writer,
            boolean inHistory,
            List<StoredEvent> events,
            List<JournalGuard> guards)
            implements Command {}

    /**
     * Deletes the entity's events up to the sequence number. They are no longer replayed, and
     * disappear from the history.
     */
    record DeleteTo(String persistenceId, long sequenceNr) implements Command {}

    @SuppressWarnings("ArrayRecordComponent")
    record SaveSnapshot(String persistenceId, long sequenceNr, long timestamp, byte[] bytes)
            implements Command {}

    record DeleteSnapshots(String persistenceId, SnapshotRange range) implements Command {}

    /**
     * Deletes the history up to the offset, with the entity snapshots that depend on it. Nothing is
     * deleted unless a snapshot of its entity covers each event (safety rule 52). Needs cluster
     * version 5.
     */
    record Trim(long offset) implements Command {}

    /**
     * Makes every voter erase from its disk what was trimmed. The padding ends the current segment
     * of the Raft log, which could otherwise not be deleted. Needs cluster version 5.
     */
    record Scrub(int paddingBytes) implements Command {}

    /** Records that a node process has started. The run ID identifies that process. */
    record RecordBoot(String node, UUID runId) implements Command {}

    /**
     * Requests permission to found (create) a new Pekko cluster.
     *
     * @param requireAllVoters whether all voters, rather than a majority, must have restarted since
     *     the previous cluster was founded
     */
    record FoundCluster(String node, UUID runId, boolean requireAllVoters) implements Command {}

    /** Records that a node process has joined the Pekko cluster. */
    record RecordJoin(String node, UUID runId) implements Command {}

    /**
     * Records that a voter has started to participate. From then on, the cluster relies on the
     * voter to keep every entry that it acknowledges.
     */
    record RegisterVoter(String voter) implements Command {}

    /**
     * Allows a voter that lost its data to start over. Its earlier acknowledgments no longer count.
     */
    record ReadmitVoter(String voter) implements Command {}

    /** Records that all nodes support this cluster version. The version never decreases. */
    record UpgradeVersion(int version) implements Command {}
}
