package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.entity.Reply;
import dev.belay.feature.vm.BackupPins;
import dev.belay.http.ProblemException;
import dev.belay.os.Await;
import dev.belay.replica.RemovalGuard;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.UUID;

/**
 * Prevents the removal of a backup that is still needed by a VM, or that is pinned (reserved) by a
 * running restore. The guard first locks the backup in the cluster log, so that no further restore
 * can pin the backup. Only then does the guard check which backups are in use (safety rule 33).
 */
record LockingBackupRemovalGuard(ClusterReader reader, EntityRequests entities)
        implements RemovalGuard {
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(10);

    @Override
    public void remove(String backupDirectory, Removal removal) throws IOException {
        var lockId = UUID.randomUUID().toString();
        try {
            var updatedLocks =
                    updateLocks(new BackupLocks.LockBackup(lockId, backupDirectory, true));
            // Wait until this node has read the cluster log up to the entry that records the lock.
            // Just before the lock was taken, a restore may have created a VM and released its pin.
            // That VM may need the backup, so it must be visible to this node.
            if (updatedLocks.isEmpty()
                    || !Await.until(
                            CATCH_UP_TIMEOUT,
                            () -> reader.state(Singletons.BACKUP_LOCKS).contains(lockId))) {
                throw new IOException("the cluster did not confirm that the backup is unused");
            }
            var neededDirectories = new HashSet<>(updatedLocks.get().pinnedDirectories());
            neededDirectories.addAll(BackupParametersFactory.directoriesInUse(reader));
            removal.run(neededDirectories);
        } finally {
            var _ = updateLocks(new BackupLocks.UnlockBackup(lockId));
        }
    }

    @Override
    public Closeable pin(String directory) throws IOException {
        try {
            return new BackupPins(entities).hold(directory)::run;
        } catch (ProblemException e) {
            throw new IOException(e.problem().detail(), e);
        }
    }

    /** Returns the resulting locks, or empty if the request failed. */
    private Optional<BackupLocks> updateLocks(BackupLocks.Input input) {
        return Await.result(
                entities.request(Singletons.BACKUP_LOCKS, input, Optional.empty())
                        .handle((reply, _) ->
                                reply instanceof Reply.Done<BackupLocks>(var locks)
                                        ? Optional.of(locks)
                                        : Optional.<BackupLocks>empty()));
    }
}
