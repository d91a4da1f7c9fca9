package dev.belay.model;

import java.util.List;

/**
 * What the cluster's event journal records about a VM and about the target directory of the VM's
 * next backup.
 *
 * @param vmId distinguishes this VM from earlier VMs with the same name
 * @param sourceImages the source files of the VM's disks. If the VM was restored from a backup, they
 *     identify that backup
 * @param recordedBackupNames the names of the VM's recorded backups with the same target and series, oldest
 *     first
 * @param latestBackupPerServer the latest backup that each server wrote to the target, regardless of the VM,
 *     oldest first
 */
public record BackupContext(
        String clusterId,
        String vmId,
        BackupOptions options,
        @WireName("images") List<String> sourceImages,
        @WireName("recorded") List<String> recordedBackupNames,
        @WireName("previous") List<StoredBackup> latestBackupPerServer) {
    public BackupContext {
        sourceImages = List.copyOf(sourceImages);
        recordedBackupNames = List.copyOf(recordedBackupNames);
        latestBackupPerServer = List.copyOf(latestBackupPerServer);
    }
}
