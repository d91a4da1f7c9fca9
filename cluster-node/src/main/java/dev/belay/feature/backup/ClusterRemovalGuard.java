package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.entity.Reply;
import dev.belay.os.Await;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.UUID;

/**
 * Prevents the removal of a backup that is still needed by a VM, or that is pinned (reserved) by a
 * running restore. The guard first locks the backup in the cluster log, so that it cannot gain new
 * pins. Only then does the guard check which backups are in use (safety.md 33).
 */
record ClusterRemovalGuard(ClusterReader reader, EntityRequests entities) implements RemovalGuard {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(10);

    @Override
    public void remove(String directory, Removal removal) throws IOException {
        if (reader.clusterVersion() < BackupLocks.MIN_CLUSTER_VERSION) {
            removal.run(BackupParametersFactory.directoriesInUse(reader));
            return;
        }
        var lockId = UUID.randomUUID().toString();
        try {
            var updatedLocks = updateLocks(new BackupLocks.LockBackup(lockId, directory, true));
            // Wait until the lock appears in this node's view of the cluster log. If a restore
            // released its pin before the lock was taken, the view then also contains the restored
            // VM.
            if (updatedLocks.isEmpty()
                    || !Await.until(
                            CATCH_UP_TIMEOUT,
                            () -> reader.state(Singletons.BACKUP_LOCKS).contains(lockId))) {
                throw new IOException("the cluster did not confirm that no restore needs it");
            }
            var neededDirectories = new HashSet<>(updatedLocks.get().pinnedDirectories());
            neededDirectories.addAll(BackupParametersFactory.directoriesInUse(reader));
            removal.run(neededDirectories);
        } finally {
            var _ = updateLocks(new BackupLocks.UnlockBackup(lockId));
        }
    }

    private Optional<BackupLocks> updateLocks(BackupLocks.Input input) {
        return Await.result(
                entities.request(Singletons.BACKUP_LOCKS, input, Optional.empty())
                        .handle((reply, _) ->
                                reply instanceof Reply.Done<BackupLocks>(var locks)
                                        ? Optional.of(locks)
                                        : Optional.<BackupLocks>empty()));
    }
}
