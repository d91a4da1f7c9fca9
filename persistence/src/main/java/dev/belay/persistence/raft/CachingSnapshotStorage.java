package dev.belay.persistence.raft;

import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.jspecify.annotations.Nullable;

/**
 * The folder with snapshots. A leader asks for the newest with each heartbeat; as long as there is
 * none, Ratis' own storage looks into the folder each time.
 */
final class CachingSnapshotStorage extends SimpleStateMachineStorage {
    private volatile boolean isCached;
    private volatile @Nullable SingleFileSnapshotInfo latestSnapshot;

    @Override
    public @Nullable SingleFileSnapshotInfo getLatestSnapshot() {
        return isCached ? latestSnapshot : loadLatestSnapshot();
    }

    /**
     * Notes the newest snapshot. This is also called with what a look into the folder found, unless
     * that failed.
     */
    @Override
    public @Nullable SingleFileSnapshotInfo updateLatestSnapshot(
            @Nullable SingleFileSnapshotInfo info) {
        latestSnapshot = super.updateLatestSnapshot(info);
        isCached = true;
        return latestSnapshot;
    }
}
