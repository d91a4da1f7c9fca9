package dev.belay.judge;

import java.util.List;

/**
 * Something that was done to the cluster.
 *
 * @param kind in a word
 * @param nodes the nodes that it touched
 * @param vms the guests that it touched itself, as an operator's order does
 * @param targetVm the VM for whose sake it was chosen; empty: none
 * @param from when it was begun
 * @param to when it was mended; the greatest number: never
 * @param refused as far as is known it did not come to pass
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

    /** Whether the fault was tried. An order that is refused counts, too, as that is an answer. */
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
