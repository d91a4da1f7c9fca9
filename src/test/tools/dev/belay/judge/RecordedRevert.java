package dev.belay.judge;

import java.util.Map;

/**
 * The timeline of taking a VM snapshot and then trying to revert to it. A revert is expected to
 * discard the writes since the snapshot.
 *
 * @param stageTimes the time at which each stage was reached. The snapshot's stages are {@code
 *     saving} and {@code saved}. The revert's stages are {@code requested}, {@code accepted} and
 *     {@code over} (finished).
 */
record RecordedRevert(String vm, Map<String, Long> stageTimes) {
    /**
     * Returns whether the write may have happened between the snapshot and the revert. The revert
     * is allowed to discard such a write.
     */
    boolean mayDiscard(ClientRequest write, long acknowledgedAt) {
        return write.vm().equals(vm)
                && stageTimes.containsKey("requested")
                && acknowledgedAt > timeOf("saving")
                && write.sentAt() < timeOf("over");
    }

    /**
     * Returns whether the revert was accepted and the write certainly happened between the snapshot
     * and the revert.
     */
    boolean mustDiscard(ClientRequest write, long acknowledgedAt) {
        return write.vm().equals(vm)
                && stageTimes.containsKey("accepted")
                && write.sentAt() > timeOf("saved")
                && acknowledgedAt < timeOf("requested");
    }

    private long timeOf(String stage) {
        return stageTimes.getOrDefault(stage, Long.MAX_VALUE);
    }
}
