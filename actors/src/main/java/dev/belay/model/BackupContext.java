package dev.belay.model;

import java.util.List;

/**
 * What the journal knows about a VM and the target directory of its next backup.
 *
 * @param vmId tells this VM from earlier ones of the same name
 * @param images files from which its disks were created; they show which backup it was restored
 *     from
 * @param recorded names of backups in the target that the journal lists for this series, oldest
 *     first
 * @param previous each server's latest backup in the target, of any VM, oldest first
 */
public record BackupContext(
        String clusterId,
        String vmId,
        BackupOptions options,
        List<String> images,
        List<String> recorded,
        List<StoredBackup> previous) {
    public BackupContext {
        images = List.copyOf(images);
        recorded = List.copyOf(recorded);
        previous = List.copyOf(previous);
    }
}
