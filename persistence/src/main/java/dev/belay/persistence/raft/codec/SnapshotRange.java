package dev.belay.persistence.raft.codec;

/** Selects an entity's snapshots. Bounds are inclusive, and timestamps are epoch milliseconds. */
public record SnapshotRange(
        long minSequenceNr, long maxSequenceNr, long minTimestamp, long maxTimestamp) {
    public boolean contains(long sequenceNr, long timestamp) {
        return sequenceNr >= minSequenceNr
                && sequenceNr <= maxSequenceNr
                && timestamp >= minTimestamp
                && timestamp <= maxTimestamp;
    }

    public static SnapshotRange upTo(long sequenceNr) {
        return new SnapshotRange(0, sequenceNr, Long.MIN_VALUE, Long.MAX_VALUE);
    }
}
