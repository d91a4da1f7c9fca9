package dev.belay.model;

import java.util.List;

/**
 * A completed backup, as the journal records it.
 *
 * @param server the server that wrote the backup
 * @param directory the backup's absolute path on that server
 * @param fileSystem the type and source of the file system at the mount point, such as {@code nfs4
 *     nas:/backup}
 * @param prunedBackups the names of the older backups that the retention policy deleted
 */
public record StoredBackup(
        ServerName server,
        @WireName("folder") String directory,
        String mountPoint,
        String fileSystem,
        @WireName("removed") List<String> prunedBackups) {
    public StoredBackup {
        prunedBackups = List.copyOf(prunedBackups);
    }
}
