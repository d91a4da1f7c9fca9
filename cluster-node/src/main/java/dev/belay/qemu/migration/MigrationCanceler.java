package dev.belay.qemu.migration;

import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Set;

/** Cancels a QEMU migration that is still in progress. */
public final class MigrationCanceler {
    private static final Duration TIMEOUT = Duration.ofSeconds(15);

    /** The statuses in which there is nothing to cancel. */
    private static final Set<String> FINAL_STATUSES =
            Set.of("none", "failed", "cancelled", "completed", "colo");

    private MigrationCanceler() {}

    /**
     * Blocks until the migration is canceled or finishes by itself, and returns QEMU's final
     * status.
     */
    public static String cancelAndWait(PairQmp qmp) {
        var hasEnded =
                Await.until(
                        TIMEOUT,
                        () -> {
                            var status = qmp.migrationStatus();
                            if (!FINAL_STATUSES.contains(status) && !status.equals("cancelling")) {
                                qmp.tryRun(
                                        "migrate_cancel",
                                        QmpClient.arguments(),
                                        PairQmp.DEFAULT_TIMEOUT);
                            }
                            return FINAL_STATUSES.contains(status);
                        });
        if (!hasEnded) {
            throw new HypervisorException(
                    "QEMU's migration is stuck in state '" + qmp.migrationStatus() + "'", true);
        }
        return qmp.migrationStatus();
    }
}
