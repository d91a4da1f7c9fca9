package dev.belay.qemu.disk;

import dev.belay.model.ByteProgress;
import dev.belay.os.Await;
import java.io.IOException;

/** Observes the progress of a disk copy or merge, and can delay or cancel it. */
public interface CopyMonitor {
    CopyMonitor NONE = () -> {};

    /** Throws if the work has been canceled. Called several times a second. */
    void checkCanceled();

    default void onProgress(ByteProgress bytes) {}

    /**
     * Waits until the server has capacity for another copy operation, then runs it.
     *
     * @param bytes the amount of data to copy
     */
    default void runWhenCopySlotIsFree(long bytes, Await.Step copy) throws IOException {
        copy.run();
    }
}
