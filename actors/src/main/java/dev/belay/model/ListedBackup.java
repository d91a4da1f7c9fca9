package dev.belay.model;

import java.util.Optional;

/**
 * A backup or snapshot that a server found in a backup directory.
 *
 * @param directory the backup's absolute path
 * @param snapshot the snapshot's name; empty for an ordinary backup
 * @param bytes the size of the backup's files, excluding those of its parent
 * @param parent the backup that this backup depends on; empty for a full backup
 * @param problem why the backup cannot be restored, if that is detectable without reading its
 *     images
 * @param sourceDoubt why the disk copy that was read may have been wrong
 * @param freezeHeld whether the guest's file systems were frozen when the disks were captured;
 *     empty if the VM was stopped, or if an older release took part
 */
public record ListedBackup(
        @WireName("folder") String directory,
        String created,
        String series,
        Optional<String> snapshot,
        long bytes,
        Optional<String> parent,
        Optional<String> problem,
        @Since(5) Optional<String> sourceDoubt,
        @Since(5) Optional<Boolean> freezeHeld) {
    public String name() {
        return directory.substring(directory.lastIndexOf('/') + 1);
    }
}
