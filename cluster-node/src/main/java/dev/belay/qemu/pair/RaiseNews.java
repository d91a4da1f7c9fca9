package dev.belay.qemu.pair;

import dev.belay.decision.CopyStage;
import java.util.function.BiConsumer;

/**
 * Who hears how far a raise is.
 *
 * @param progress each stage and percent once
 * @param pace of what is being copied
 */
public record RaiseNews(BiConsumer<CopyStage, Integer> progress, CopyPace pace, SyncTicket ticket) {
    void at(CopyStage stage, int percent) {
        progress.accept(stage, percent);
    }

    /** The same pace, told to somebody else. */
    public RaiseNews to(BiConsumer<CopyStage, Integer> other) {
        return new RaiseNews(other, pace, ticket);
    }
}
