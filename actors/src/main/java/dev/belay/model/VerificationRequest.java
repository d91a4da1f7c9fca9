package dev.belay.model;

import java.util.List;

/**
 * A request to verify those of a VM's backups in one series that have not been verified for {@code
 * intervalDays}.
 *
 * @param target the directory that holds the backups
 * @param vmIds every ID that the VM has had, which finds its backups under former names
 */
public record VerificationRequest(
        String clusterId,
        VmName vm,
        String series,
        String target,
        int intervalDays,
        List<String> vmIds) {
    public VerificationRequest {
        vmIds = List.copyOf(vmIds);
    }
}
