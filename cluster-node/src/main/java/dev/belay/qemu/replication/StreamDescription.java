package dev.belay.qemu.replication;

import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp.Command;

/**
 * Controls the JSON description that ends a migration stream. In lockstep, QEMU 11.1 keeps
 * appending to it, and so leaks about 100 KB at each checkpoint.
 *
 * <p>Both sides of a migration must agree. The sender reads its setting when the migration starts,
 * and the receiver when it ends.
 */
public final class StreamDescription {
    private StreamDescription() {}

    public static Command omit() {
        return setSuppressed(true);
    }

    public static Command restore() {
        return setSuppressed(false);
    }

    private static Command setSuppressed(boolean isSuppressed) {
        return new Command(
                "qom-set",
                QmpClient.arguments()
                        .put("path", "/machine")
                        .put("property", "suppress-vmdesc")
                        .put("value", isSuppressed));
    }
}
