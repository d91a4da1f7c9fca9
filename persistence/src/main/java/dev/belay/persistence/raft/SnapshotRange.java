package dev.belay.persistence.raft;

/** Selects an entity's snapshots. Bounds are inclusive, and timestamps are epoch milliseconds. */
record SnapshotRange(long minSequenceNr, long maxSequenceNr, long minTimestamp, long maxTimestamp) {
    boolean contains(long sequenceNr, long timestamp) {
        return sequenceNr >= minSequenceNr
                && sequenceNr <= maxSequenceNr
                && timestamp >= minTimestamp
                && timestamp <= maxTimestamp;
    }
}
