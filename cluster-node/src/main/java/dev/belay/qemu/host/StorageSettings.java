package dev.belay.qemu.host;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * How this server reaches shared storage.
 *
 * @param trustsFileLocks whether to skip the checks of mount options and locking
 * @param cephUser the Ceph user, without the prefix {@code client.}
 * @param cephNetworks where a confined process may connect to Ceph's ports, as ADDRESS/PREFIX
 * @param cephPackage the directory of the optional package with Ceph's libraries
 * @param backupTargetTimeout how long a running backup waits for a silent target
 */
public record StorageSettings(
        boolean trustsFileLocks,
        Path cephConfig,
        String cephUser,
        Path cephKeyring,
        List<String> cephNetworks,
        Path cephPackage,
        Duration backupTargetTimeout) {
    public static final StorageSettings DEFAULT =
            new StorageSettings(
                    false,
                    Path.of("/etc/ceph/ceph.conf"),
                    "belay",
                    Path.of("/etc/ceph/ceph.client.belay.keyring"),
                    List.of("0.0.0.0/0", "::/0"),
                    // The bundled QEMU's wrappers read the same variable.
                    Path.of(System.getenv().getOrDefault("BELAY_CEPH", "/usr/lib/belay-ceph")),
                    Duration.ofMinutes(2));

    public StorageSettings {
        cephNetworks = List.copyOf(cephNetworks);
    }
}
