package dev.belay.persistence.raft.store;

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
