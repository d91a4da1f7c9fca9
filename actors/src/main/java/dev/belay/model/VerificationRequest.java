package dev.belay.model;

/**
 * A request to verify those of a VM's backups in one series that have not been verified for {@code
 * intervalDays}.
 *
 * @param target the directory that holds the backups
 */
public record VerificationRequest(
        String clusterId, VmName vm, String series, String target, int intervalDays) {}
