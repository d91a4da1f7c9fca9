package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import java.util.function.BiConsumer;

/**
 * Who hears how far a raise is.
 *
 * @param progressListener each stage and percent once
 * @param estimator of what is being copied
 */
public record SyncContext(BiConsumer<SyncStage, Integer> progressListener, CopyTimeEstimator estimator, SyncTicket ticket) {
    void reportProgress(SyncStage stage, int percent) {
        progressListener.accept(stage, percent);
    }

    /** The same pace, told to somebody else. */
    public SyncContext withProgressListener(BiConsumer<SyncStage, Integer> listener) {
        return new SyncContext(listener, estimator, ticket);
    }
}
