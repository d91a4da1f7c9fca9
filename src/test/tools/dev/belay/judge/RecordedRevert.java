package dev.belay.judge;

import java.util.Map;

/**
 * A snapshot, and the attempt to revert to it.
 *
 * @param stages when it reached saving, saved, requested, accepted and over
 */
record RecordedRevert(String vm, Map<String, Long> stages) {
    /** Whether the write may be newer than the snapshot and older than the revert. */
    boolean mayDiscard(ClientRequest write, long acknowledgedAt) {
        return write.vm().equals(vm)
                && stages.containsKey("requested")
                && acknowledgedAt > timeOf("saving")
                && write.sentAt() < timeOf("over");
    }

    boolean mustDiscard(ClientRequest write, long acknowledgedAt) {
        return write.vm().equals(vm)
                && stages.containsKey("accepted")
                && write.sentAt() > timeOf("saved")
                && acknowledgedAt < timeOf("requested");
    }

    private long timeOf(String stage) {
        return stages.getOrDefault(stage, Long.MAX_VALUE);
    }
}
