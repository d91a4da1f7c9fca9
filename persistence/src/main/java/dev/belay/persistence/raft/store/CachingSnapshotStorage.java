package dev.belay.persistence.raft.store;

import java.io.IOException;
import org.apache.ratis.statemachine.SnapshotRetentionPolicy;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * Raft snapshot storage that also caches the absence of a snapshot. A leader requests the latest
 * snapshot with every heartbeat, and the default storage would scan the directory each time until a
 * snapshot exists.
 */
public final class CachingSnapshotStorage extends SimpleStateMachineStorage {
    private volatile boolean isCached;
    private volatile @Nullable SingleFileSnapshotInfo latestSnapshot;
    private volatile boolean isWriting;

    boolean isWriting() {
        return isWriting;
    }

    /** Only the thread that applies entries may begin a write, because it also runs the cleanup. */
    void setWriting(boolean isWriting) {
        this.isWriting = isWriting;
    }

    /**
     * Ratis deletes every checksum that has no snapshot, but a new snapshot's checksum is written
     * first. Ratis calls this again once that snapshot is registered.
     */
    @Override
    public void cleanupOldSnapshots(SnapshotRetentionPolicy policy) throws IOException {
        if (!isWriting) {
            super.cleanupOldSnapshots(policy);
        }
    }

    @Override
    public @Nullable SingleFileSnapshotInfo getLatestSnapshot() {
        return isCached ? latestSnapshot : loadLatestSnapshot();
    }

    /**
     * Caches the latest snapshot. Ratis also calls this with the result of each successful
     * directory scan.
     */
    @Override
    public @Nullable SingleFileSnapshotInfo updateLatestSnapshot(
            @Nullable SingleFileSnapshotInfo info) {
        latestSnapshot = super.updateLatestSnapshot(info);
        isCached = true;
        return latestSnapshot;
    }
}
