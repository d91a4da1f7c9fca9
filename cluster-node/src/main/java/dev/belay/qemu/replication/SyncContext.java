package dev.belay.qemu.replication;

import dev.belay.decision.SyncStage;
import java.util.function.BiConsumer;

/**
 * The state shared by all stages of a sync, which copies a VM's disks or memory to another server.
 *
 * @param progressListener is called whenever the stage or the percentage changes
 * @param transferTicket the sync's place in the queue of bulk transfers
 */
public record SyncContext(
        BiConsumer<SyncStage, Integer> progressListener,
        CopyTimeEstimator estimator,
        SyncTicket transferTicket,
        SyncThrottle throttle) {
    public void reportProgress(SyncStage stage, int percent) {
        progressListener.accept(stage, percent);
    }

    public SyncContext withProgressListener(BiConsumer<SyncStage, Integer> listener) {
        return new SyncContext(listener, estimator, transferTicket, throttle);
    }
}
