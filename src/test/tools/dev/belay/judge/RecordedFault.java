package dev.belay.judge;

import java.util.List;

/**
 * A fault or operator command that a chaos test applied to the cluster.
 *
 * @param nodes the affected nodes
 * @param vms the VMs to which the fault or command was applied directly
 * @param targetVm the VM whose resilience this fault was meant to test, or "" if none
 * @param from the time of injection
 * @param to the time of repair, or {@link #NEVER}
 * @param refused whether the attempt to apply the fault or command reported a failure
 */
record RecordedFault(
        String kind,
        List<String> nodes,
        List<String> vms,
        String targetVm,
        long from,
        long to,
        boolean refused) {
    static final long NEVER = Long.MAX_VALUE;

    /**
     * Returns whether this entry counts toward test coverage. A refused VM command counts, because
     * refusal is a valid outcome.
     */
    boolean countsAsTested() {
        return !refused || !vms.isEmpty();
    }

    RecordedFault withRepairTime(long at) {
        return new RecordedFault(kind, nodes, vms, targetVm, from, at, refused);
    }

    RecordedFault asRefused() {
        return new RecordedFault(kind, nodes, vms, targetVm, from, to, true);
    }

    boolean overlaps(long begin, long end) {
        return from <= end && to >= begin;
    }
}
