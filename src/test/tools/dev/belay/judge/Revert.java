package dev.belay.judge;

import java.util.Map;

/**
 * A snapshot, and the attempt to revert to it.
 *
 * @param stages when it reached saving, saved, requested, accepted and over
 */
record Revert(String vm, Map<String, Long> stages) {
    /** Whether the write may be newer than the snapshot and older than the revert. */
    boolean mayDiscard(Question write, long acknowledged) {
        return write.vm().equals(vm)
                && stages.containsKey("requested")
                && acknowledged > at("saving")
                && write.asked() < at("over");
    }

    boolean mustDiscard(Question write, long acknowledged) {
        return write.vm().equals(vm)
                && stages.containsKey("accepted")
                && write.asked() > at("saved")
                && acknowledged < at("requested");
    }

    private long at(String stage) {
        return stages.getOrDefault(stage, Long.MAX_VALUE);
    }
}
