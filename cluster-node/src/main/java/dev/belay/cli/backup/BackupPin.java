package dev.belay.cli.backup;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.os.PeriodicTask;
import java.nio.file.Path;
import java.util.Set;
import java.util.UUID;

/** Protects a backup from retention and removal while a command uses it. */
public final class BackupPin implements AutoCloseable {
    private final Session session;
    private final String path = "/backup-pins/" + UUID.randomUUID();
    private final PeriodicTask renewal;

    public BackupPin(Session session, Path directory) throws InterruptedException {
        this.session = session;
        pin(directory);
        renewal =
                new PeriodicTask(
                        "backup-pin",
                        "renew the pin of " + directory,
                        BackupLocks.RENEWAL_INTERVAL,
                        () -> BackupLocks.RENEWAL_INTERVAL,
                        () -> pin(directory));
        renewal.start();
    }

    private void pin(Path directory) throws InterruptedException {
        try {
            session.client().sendWithoutBody("PUT", path + "?folder=" + ApiPaths.encode(directory.toString()));
        } catch (CliException e) {
            // Nodes up to 0.3.0 have no pins, and the restore checks permissions itself.
            if (!Set.of("unknown-path", "forbidden").contains(e.code())) {
                throw e;
            }
        }
    }

    @Override
    public void close() {
        renewal.close();
        try {
            session.client().sendWithoutBody("DELETE", path);
        } catch (CliException _) {
            // The pin expires.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
