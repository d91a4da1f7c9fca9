package dev.belay.cluster;

import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The VM identity to which backups and snapshots belong. An identity can outlive a deleted VM or a
 * name; see {@link BackupOwners}.
 *
 * @param vmIds the IDs of all VMs that have had this identity, oldest first
 * @param targetDirectories the directories in which the VM's backups were stored
 * @param diskNamesByBackup the disk names in each backup, keyed by the backup's directory name,
 *     oldest first
 */
public record BackupOwner(
        VmSpec spec,
        List<String> vmIds,
        Optional<Instant> deletedAt,
        List<String> targetDirectories,
        Map<String, List<String>> diskNamesByBackup,
        List<SnapshotRecord> snapshots,
        List<BackupDamage> damage) {
    public VmName vm() {
        return spec.name();
    }

    /** Returns the ID of the first VM that had this identity. */
    public String id() {
        return vmIds.getFirst();
    }

    /**
     * Returns the mirrored disks that were added to the VM after the given backup. The result is
     * empty if the journal does not record that backup.
     */
    public List<String> disksNotIn(String backupName) {
        var currentDisks =
                spec.mirroredDiskIndexes().stream().map(i -> spec.disks().get(i).name()).toList();
        var savedDisks = diskNamesByBackup.getOrDefault(backupName, currentDisks);
        return currentDisks.stream().filter(disk -> !savedDisks.contains(disk)).toList();
    }

    /** Returns whether the backup in this directory is on record, and has not been removed. */
    public boolean hasBackup(String directory) {
        return diskNamesByBackup.containsKey(directory.substring(directory.lastIndexOf('/') + 1));
    }

    /** Servers that share the storage list the same backups, so this is a lower bound. */
    public int damagedCount() {
        return damage.stream().mapToInt(BackupDamage::count).max().orElse(0);
    }

    /** Snapshots do not count. */
    public boolean hasOnlyDamagedBackups() {
        long backupCount = Math.max(1, countBackupsBesidesSnapshots());
        return damage.stream()
                .anyMatch(known -> known.count() - known.snapshotCount() >= backupCount);
    }

    public boolean hasBackupBesidesSnapshots() {
        return countBackupsBesidesSnapshots() > 0;
    }

    private long countBackupsBesidesSnapshots() {
        return diskNamesByBackup.keySet().stream()
                .filter(name ->
                        snapshots.stream()
                                .noneMatch(snapshot -> snapshot.directory().endsWith("/" + name)))
                .count();
    }
}
