package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.entity.Reply;
import dev.belay.os.Waiting;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.UUID;

/** Locks a backup in the cluster log, and then determines which backups are still needed. */
record ClusterRemovalGuard(ClusterReader reader, EntityRequests entities) implements RemovalGuard {
    private static final Duration CATCH_UP = Duration.ofSeconds(10);

    @Override
    public void remove(String folder, Removal removal) throws IOException {
        if (reader.version() < BackupLocks.SINCE) {
            removal.run(BackupOrders.needed(reader));
            return;
        }
        var id = UUID.randomUUID().toString();
        try {
            var locks = request(new BackupLocks.LockBackup(id, folder, true));
            // Once this node has read the lock, it has read every VM whose pin ended before it.
            if (locks.isEmpty()
                    || !Waiting.until(
                            CATCH_UP, () -> reader.state(Singletons.BACKUP_LOCKS).has(id))) {
                throw new IOException("the cluster did not confirm that no restore needs it");
            }
            var needed = new HashSet<>(locks.get().pinned());
            needed.addAll(BackupOrders.needed(reader));
            removal.run(needed);
        } finally {
            var _ = request(new BackupLocks.UnlockBackup(id));
        }
    }

    private Optional<BackupLocks> request(BackupLocks.Input input) {
        return Waiting.reply(
                entities.request(Singletons.BACKUP_LOCKS, input, Optional.empty())
                        .handle((reply, _) ->
                                reply instanceof Reply.Done<BackupLocks>(var locks)
                                        ? Optional.of(locks)
                                        : Optional.<BackupLocks>empty()));
    }
}
