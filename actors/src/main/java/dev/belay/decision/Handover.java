package dev.belay.decision;

import java.util.List;

/**
 * What a VM takes along to another name, beside its specification and its attached disks.
 *
 * @param detachedDisks they share a directory with the attached disks
 * @param wasDeleted whether the VM was deleted before the rename began
 */
public record Handover(
        List<OrphanedDisks> detachedDisks,
        int failoverCount,
        List<Failover> failoverReports,
        CopyHealth copyHealth,
        boolean hasVmRun,
        boolean wasDeleted) {
    public Handover {
        detachedDisks = List.copyOf(detachedDisks);
        failoverReports = List.copyOf(failoverReports);
    }
}
