package dev.belay.cli.backup;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.decision.backup.BackupLocks;
import dev.belay.os.PeriodicTask;
import java.nio.file.Path;
import java.util.UUID;

/**
 * Prevents a backup from being deleted, manually or by the retention policy, while a command reads
 * it. This reservation, or "pin", is renewed periodically until it is closed.
 */
public final class BackupPin implements AutoCloseable {
    private final Session session;
    private final String apiPath = "/backup-pins/" + UUID.randomUUID();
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
            session.client()
                    .sendWithoutBody(
                            "PUT", apiPath + "?folder=" + ApiPaths.encode(directory.toString()));
        } catch (CliException e) {
            // Continue without a pin if permission is denied. The restore request has its own
            // permission check.
            if (!e.code().equals("forbidden")) {
                throw e;
            }
        }
    }

    @Override
    public void close() {
        renewal.close();
        try {
            session.client().sendWithoutBody("DELETE", apiPath);
        } catch (CliException _) {
            // The pin will expire by itself.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
