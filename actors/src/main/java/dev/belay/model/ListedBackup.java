package dev.belay.model;

import java.util.Optional;

/**
 * A backup or snapshot that a server found in a directory.
 *
 * @param directory its absolute path
 * @param bytes the size of its own files
 * @param parent the backup that it depends on; empty for a full one
 * @param problem why it cannot be restored, as far as that shows without reading its images
 */
public record ListedBackup(
        @WireName("folder") String directory,
        String created,
        String series,
        Optional<String> snapshot,
        long bytes,
        Optional<String> parent,
        Optional<String> problem) {
    public String name() {
        return directory.substring(directory.lastIndexOf('/') + 1);
    }
}
