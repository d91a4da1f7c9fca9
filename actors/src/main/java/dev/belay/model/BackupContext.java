package dev.belay.model;

import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.List;
import java.util.Optional;

/**
 * The facts from the cluster log that a server needs to back up a VM to a target directory.
 *
 * @param vmId distinguishes this VM from earlier VMs with the same name
 * @param sourceImages the source files of the VM's disks. If the VM was restored from a backup,
 *     these files identify that backup
 * @param recordedBackupNames the names of the VM's recorded backups that have the same target and
 *     series (such as daily or manual) as the new backup, oldest first
 * @param latestBackupPerServer each server's latest backup in the target directory, regardless of
 *     VM, oldest first
 * @param sourceDoubt why the disk copy that the server will read may be wrong, as a clause that can
 *     follow "because"; empty for a trusted copy
 * @param earlierVmIds the IDs that this VM had before it was renamed or created again
 * @param renamedVmIds the IDs that other VMs had under this name, before they were renamed
 * @param isFreezeReported whether the requester will tell if the guest's file systems were frozen
 */
@RecordBuilder
public record BackupContext(
        String clusterId,
        String vmId,
        BackupOptions options,
        @WireName("images") List<String> sourceImages,
        @WireName("recorded") List<String> recordedBackupNames,
        @WireName("previous") List<StoredBackup> latestBackupPerServer,
        @Since(5) Optional<String> sourceDoubt,
        @Since(5) List<String> earlierVmIds,
        @Since(5) List<String> renamedVmIds,
        @Since(5) boolean isFreezeReported)
        implements BackupContextBuilder.With {
    public BackupContext {
        sourceImages = List.copyOf(sourceImages);
        recordedBackupNames = List.copyOf(recordedBackupNames);
        latestBackupPerServer = List.copyOf(latestBackupPerServer);
        earlierVmIds = List.copyOf(earlierVmIds);
        renamedVmIds = List.copyOf(renamedVmIds);
    }

    public BackupContext(
            String clusterId,
            String vmId,
            BackupOptions options,
            List<String> sourceImages,
            List<String> recordedBackupNames,
            List<StoredBackup> latestBackupPerServer) {
        this(
                clusterId,
                vmId,
                options,
                sourceImages,
                recordedBackupNames,
                latestBackupPerServer,
                Optional.empty(),
                List.of(),
                List.of(),
                false);
    }
}
