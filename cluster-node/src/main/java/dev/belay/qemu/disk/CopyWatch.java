package dev.belay.qemu.disk;

import dev.belay.model.ByteCount;
import dev.belay.os.Waiting;
import java.io.IOException;

/** Follows work on a whole disk, and can delay or cancel it. */
public interface CopyWatch {
    CopyWatch NONE = () -> {};

    /** Is called several times a second, and throws to cancel the work. */
    void check();

    default void progress(ByteCount bytes) {}

    /** Runs a copy of this many bytes once the server has capacity for it. */
    default void whenAdmitted(long bytes, Waiting.Step copy) throws IOException {
        copy.take();
    }
}
