package dev.belay.qemu.pair;

import dev.belay.os.Waiting;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.Set;

/** Has a migration that goes on be given up, unless it is over first. Blocks. */
final class MigrationEnd {
    private static final Duration LIMIT = Duration.ofSeconds(15);

    /** In one of them it neither goes on nor has to be cancelled. */
    private static final Set<String> SETTLED =
            Set.of("none", "failed", "cancelled", "completed", "colo");

    private MigrationEnd() {}

    /** How it ended, in QEMU's word. */
    static String settle(PairQmp qmp) {
        var settled =
                Waiting.until(
                        LIMIT,
                        () -> {
                            var status = qmp.migration();
                            if (!SETTLED.contains(status) && !status.equals("cancelling")) {
                                qmp.tried("migrate_cancel", QmpClient.arguments(), PairQmp.LIMIT);
                            }
                            return SETTLED.contains(status);
                        });
        if (!settled) {
            throw new HypervisorException(
                    "QEMU's migration is stuck in state '" + qmp.migration() + "'", true);
        }
        return qmp.migration();
    }
}
