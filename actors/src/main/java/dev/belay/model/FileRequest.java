package dev.belay.model;

/**
 * A request to read from the file systems in a backup.
 *
 * @param directory the backup
 * @param path with percent-encoded bytes, beginning with the volume; empty for the list of volumes
 * @param cursor where a listing continues, or 0
 */
public record FileRequest(String directory, Action action, String path, long cursor) {
    public enum Action {
        LIST,
        /** A file as it is, or a directory as a tar archive. */
        DOWNLOAD,
        DOWNLOAD_ZIP
    }
}
