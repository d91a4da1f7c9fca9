package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Set;

/** Has a migration that goes on be given up, unless it is over first. Blocks. */
final class MigrationCanceler {
    private static final Duration TIMEOUT = Duration.ofSeconds(15);

    /** In one of them it neither goes on nor has to be cancelled. */
    private static final Set<String> SETTLED_STATUSES =
            Set.of("none", "failed", "cancelled", "completed", "colo");

    private MigrationCanceler() {}

    /** How it ended, in QEMU's word. */
    static String cancelAndWait(PairQmp qmp) {
        var settled =
                Await.until(
                        TIMEOUT,
                        () -> {
                            var status = qmp.migrationStatus();
                            if (!SETTLED_STATUSES.contains(status) && !status.equals("cancelling")) {
                                qmp.tryRun("migrate_cancel", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                            }
                            return SETTLED_STATUSES.contains(status);
                        });
        if (!settled) {
            throw new HypervisorException(
                    "QEMU's migration is stuck in state '" + qmp.migrationStatus() + "'", true);
        }
        return qmp.migrationStatus();
    }
}
