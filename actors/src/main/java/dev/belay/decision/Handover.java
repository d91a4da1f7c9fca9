package dev.belay.decision;

import java.util.List;
import java.util.Optional;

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
        boolean wasDeleted,
        Optional<Replication> replication) {
    public Handover {
        detachedDisks = List.copyOf(detachedDisks);
        failoverReports = List.copyOf(failoverReports);
    }
}
