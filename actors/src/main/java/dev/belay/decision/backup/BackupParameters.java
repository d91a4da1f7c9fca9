package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;
import java.util.Set;

/**
 * The destination and retention settings of one backup.
 *
 * @param directory the backup's directory on the server, which appears only once the backup is
 *     complete. A relative path is resolved against the server's disk directory. For an absolute
 *     path, the user must provide the parent directory.
 * @param specification the VM spec to use when this backup is restored
 * @param keepCount how many backups of the same series (such as daily or manual) to retain
 *     afterward, or 0 to retain all
 * @param protectedDirectories backup directories that must not be pruned, because existing VMs use
 *     disk images in them
 */
public record BackupParameters(
        @WireName("folder") String directory,
        String specification,
        @WireName("keep") int keepCount,
        @WireName("needed") Set<String> protectedDirectories) {
    /** Where snapshots go if the VM has no backup schedule. */
    public static final String DEFAULT_SNAPSHOT_DIRECTORY = "snapshots";

    public BackupParameters {
        protectedDirectories = Set.copyOf(protectedDirectories);
    }

    /** QEMU's writes to a shared disk on the fast path would bypass the snapshot. */
    public static Optional<String> reasonToStopFirst(VmSpec spec) {
        return spec.disks().stream()
                .filter(disk -> disk.fastPath() && disk.isWritableShared())
                .findFirst()
                .map(_ ->
                        "A shared disk with fastPath can be backed up only while its VM is stopped. Stop it, or turn fastPath off.");
    }

    /** Returns the reason why the VM cannot be backed up, or empty if it can. */
    public static Optional<String> unsupportedReason(VmSpec spec) {
        if (spec.runsOnXen()) {
            return Optional.of(
                    "Belay cannot back up a Xen guest. Back it up on the storage or in the guest.");
        }
        return spec.disks().stream()
                .filter(disk -> disk.writesToPath() && !disk.isBackedUp())
                .findFirst()
                .map(disk ->
                        "Belay backs up only mirrored and shared disks, but '%s' is a local disk. Stop the VM and copy that file manually."
                                .formatted(disk.name()))
                .or(() ->
                        !spec.backedUpDiskIndexes().isEmpty()
                                ? Optional.empty()
                                : Optional.of(
                                        "The VM has no mirrored or writable shared disk to back up."));
    }
}
