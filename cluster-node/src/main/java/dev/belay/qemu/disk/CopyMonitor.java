package dev.belay.qemu.disk;

import dev.belay.model.ByteCount;
import dev.belay.os.Await;
import java.io.IOException;

/** Follows work on a whole disk, and can delay or cancel it. */
public interface CopyMonitor {
    CopyMonitor NONE = () -> {};

    /** Is called several times a second, and throws to cancel the work. */
    void checkCanceled();

    default void onProgress(ByteCount bytes) {}

    /** Runs a copy of this many bytes once the server has capacity for it. */
    default void runWhenAdmitted(long bytes, Await.Step copy) throws IOException {
        copy.run();
    }
}
