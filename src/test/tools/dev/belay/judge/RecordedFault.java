package dev.belay.judge;

import java.time.Duration;
import java.util.List;

/**
 * A fault or operator command that a chaos test applied to the cluster.
 *
 * @param nodes the affected nodes
 * @param directlyAffectedVms the VMs to which the fault or command was applied directly
 * @param targetVm the VM whose resilience this fault was meant to test, or "" if none
 * @param repairedAt the time of repair, or {@link #NEVER}
 * @param refused whether the attempt to apply the fault or command reported a failure
 */
record RecordedFault(
        String kind,
        List<String> nodes,
        List<String> directlyAffectedVms,
        String targetVm,
        long injectedAt,
        long repairedAt,
        boolean refused) {
    static final long NEVER = Long.MAX_VALUE;

    /** A fault can take effect this long after its repair, for example as a node restart. */
    static final Duration AFTERMATH = Duration.ofSeconds(10);

    /**
     * Returns whether this fault or command counts toward test coverage. A fault counts only if it
     * was injected. A command for a VM counts even if it was refused, because refusal is a valid
     * outcome, but damage to its disk does not.
     */
    boolean countsAsTested() {
        return !refused || (!directlyAffectedVms.isEmpty() && !isCopyDamage());
    }

    /** Returns whether this is normal operation or hits another site, and so excuses nothing. */
    boolean isRoutine() {
        return kind.startsWith("clock-")
                || kind.equals("load")
                || kind.equals("join")
                || kind.startsWith("site-");
    }

    /** Returns whether a disk or link is slow, for which a mirror or secondary may be dropped. */
    boolean isSlowdown() {
        return kind.startsWith("wire-") || kind.equals("disk-slow");
    }

    /** Returns whether one disk copy of the target VM was damaged, while the other was intact. */
    boolean isCopyDamage() {
        return kind.startsWith("copy-");
    }

    /** Returns whether the VM was stopped for the damage, and started again afterward. */
    boolean isStoppedCopyDamage() {
        return kind.startsWith("copy-stopped-");
    }

    /** Returns whether the fault is recorded with a server, but hits only its target VM there. */
    boolean hitsOnlyTargetVm() {
        return kind.equals("qemu-killed") || isCopyDamage();
    }

    boolean isLinkFault() {
        return kind.startsWith("wire-") || kind.startsWith("cut");
    }

    boolean isSwitchOutage() {
        return kind.equals("switch-off");
    }

    boolean isNodeProcessFault() {
        return kind.equals("node-killed") || kind.equals("node-hung");
    }

    String describe() {
        return nodes.isEmpty() ? kind : kind + " on " + nodes;
    }

    RecordedFault withRepairTime(long at) {
        return new RecordedFault(
                kind, nodes, directlyAffectedVms, targetVm, injectedAt, at, refused);
    }

    RecordedFault asRefused() {
        return new RecordedFault(
                kind, nodes, directlyAffectedVms, targetVm, injectedAt, repairedAt, true);
    }

    boolean overlaps(long begin, long end) {
        return injectedAt <= end && repairedAt >= begin;
    }
}
