package dev.belay.model;

/**
 * A restic repository that receives copies of backups.
 *
 * @param location in restic's syntax, such as {@code s3:https://s3.example.com/bucket}
 * @param credentialsFile a file on the servers with the password and access keys, which keeps them
 *     out of the cluster log
 */
public record OffsiteRepository(String location, String credentialsFile) {}
