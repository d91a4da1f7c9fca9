package dev.belay.model;

import java.util.List;

/**
 * A completed backup, as the journal records it.
 *
 * @param server the one that wrote it
 * @param directory its absolute path on that server
 * @param mountPoint where the file system that holds it was mounted
 * @param fileSystem type and source of that file system, like {@code nfs4 nas:/backup}
 * @param removed names of the older backups that retention removed
 */
public record StoredBackup(
        ServerName server,
        @WireName("folder") String directory,
        String mountPoint,
        String fileSystem,
        List<String> removed) {
    public StoredBackup {
        removed = List.copyOf(removed);
    }
}
