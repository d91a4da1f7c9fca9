package dev.belay.qemu.host;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * How this server reaches shared storage.
 *
 * @param trustsFileLocks whether to skip the checks of mount options and locking
 * @param cephUser the Ceph user, without the prefix {@code client.}
 * @param cephNetworks where a confined process may connect to Ceph's ports, as ADDRESS/PREFIX
 * @param cephPackage the directory of the optional package with Ceph's libraries
 * @param backupTargetTimeout how long a running backup waits for a silent target
 * @param usesRing whether QEMU may reach the local copy of a mirrored disk through shared memory
 * @param isUpdateFinal whether this node can no longer be rolled back to the previous release
 */
@RecordBuilder
public record StorageSettings(
        boolean trustsFileLocks,
        Path cephConfig,
        String cephUser,
        Path cephKeyring,
        List<String> cephNetworks,
        Path cephPackage,
        Duration backupTargetTimeout,
        boolean usesRing,
        BooleanSupplier isUpdateFinal) {
    public static final StorageSettings DEFAULT =
            new StorageSettings(
                    false,
                    Path.of("/etc/ceph/ceph.conf"),
                    "belay",
                    Path.of("/etc/ceph/ceph.client.belay.keyring"),
                    List.of("0.0.0.0/0", "::/0"),
                    // The bundled QEMU's wrappers read the same variable.
                    Path.of(System.getenv().getOrDefault("BELAY_CEPH", "/usr/lib/belay-ceph")),
                    Duration.ofMinutes(2),
                    true,
                    () -> true);

    public StorageSettings {
        cephNetworks = List.copyOf(cephNetworks);
    }
}
