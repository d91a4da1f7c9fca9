package dev.belay.persistence.raft.voter;

import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Iterator;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;

/**
 * Limits the rate at which a leader sends a snapshot. Ratis 3.3.0 keeps each chunk in memory until
 * its timeout of 4 s has passed, even once it is acknowledged, so a fast link would fill the heap.
 */
final class PacedSnapshot implements Iterator<InstallSnapshotRequestProto> {
    private static final long BYTES_PER_SECOND = 8 << 20;

    private final Iterator<InstallSnapshotRequestProto> chunks;
    private TimeMark nextChunkAt = TimeMark.now();

    PacedSnapshot(Iterator<InstallSnapshotRequestProto> chunks) {
        this.chunks = chunks;
    }

    @Override
    public boolean hasNext() {
        return chunks.hasNext();
    }

    @Override
    public InstallSnapshotRequestProto next() {
        var _ = Await.until(Duration.ofSeconds(1), nextChunkAt::hasPassed);
        var chunk = chunks.next();
        nextChunkAt =
                TimeMark.after(
                        Duration.ofSeconds(chunk.getSerializedSize()).dividedBy(BYTES_PER_SECOND));
        return chunk;
    }
}
