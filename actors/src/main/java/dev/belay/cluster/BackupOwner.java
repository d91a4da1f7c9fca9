package dev.belay.cluster;

import dev.belay.decision.backup.BackupSources;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The identity that backups and snapshots belong to. A new VM continues a deleted one of the same
 * name only if it is restored from its backup, reuses its disks, or is the same libvirt domain.
 *
 * @param vmIds one for each time that the VM was created, oldest first
 * @param targets the directories in which its backups were stored
 * @param backups the names of the disks in each backup, by the name of its directory
 */
public record BackupOwner(
        VmSpec spec,
        List<String> vmIds,
        Optional<Instant> deletedAt,
        List<String> targets,
        Map<String, List<String>> backups,
        List<SnapshotRecord> snapshots) {
    public VmName vm() {
        return spec.name();
    }

    public String id() {
        return vmIds.getFirst();
    }

    /** Returns the disks that the VM has gained since a backup, as far as the log shows. */
    public List<String> disksNotIn(String directory) {
        var currentDisks = BackupSources.diskNames(spec);
        var savedDisks = backups.getOrDefault(directory, currentDisks);
        return currentDisks.stream().filter(disk -> !savedDisks.contains(disk)).toList();
    }
}
