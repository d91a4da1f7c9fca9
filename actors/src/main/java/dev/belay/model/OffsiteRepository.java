package dev.belay.model;

/**
 * A restic repository that receives copies of backups.
 *
 * @param location in restic's syntax, such as {@code s3:https://s3.example.com/bucket}
 * @param credentialsFile a file on the servers with the password and access keys, which keeps them
 *     out of the cluster log
 * @param isAppendOnly whether the repository is meant to refuse every deletion by the cluster
 */
public record OffsiteRepository(
        String location,
        String credentialsFile,
        @Since(5) @WireName("appendOnly") boolean isAppendOnly) {
    public OffsiteRepository(String location, String credentialsFile) {
        this(location, credentialsFile, false);
    }
}
