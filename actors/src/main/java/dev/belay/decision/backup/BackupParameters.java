package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.model.DiskKind;
import dev.belay.model.VmSpec;
import java.util.Optional;
import java.util.Set;

/**
 * Where a backup goes.
 *
 * @param directory does not exist yet, and does when the backup is whole; the folder around it is the
 *     user's, on the server that makes the backup. A relative one is in its disk directory
 * @param specification of a VM that begins with these disks, for whoever restores it
 * @param keep how many backups of its series may stay there; older ones go when this one is whole.
 *     0: all stay
 * @param protectedDirectories folders with images of VMs that exist: they stay whatever {@code keep} says
 */
public record BackupParameters(@WireName("folder") String directory, String specification, int keep, @WireName("needed") Set<String> protectedDirectories) {
    /** Where snapshots go if the VM has no backup schedule. */
    public static final String DEFAULT_SNAPSHOT_DIRECTORY = "snapshots";

    public BackupParameters {
        protectedDirectories = Set.copyOf(protectedDirectories);
    }

    /** Tells why Belay cannot save such a VM; empty: it can. */
    public static Optional<String> unsupportedReason(VmSpec spec) {
        return spec.disks().stream()
                .filter(disk -> disk.writesToPath() && disk.kind() != DiskKind.MIRRORED)
                .findFirst()
                .map(disk ->
                        "Belay backs up only mirrored disks, but '%s' is a shared or local disk. Stop the VM and copy that file manually."
                                .formatted(disk.name()))
                .or(() ->
                        spec.isMirrored()
                                ? Optional.empty()
                                : Optional.of("The VM has no mirrored disk to back up."));
    }
}
