package dev.belay.qemu.disk;

import dev.belay.os.Threads;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Whether a lack of space explains a failed write. */
public enum FreeSpace {
    /** It does not: there is space, or the file system has failed. */
    NOT_THE_CAUSE,
    EXHAUSTED,
    /** The file system did not answer in time. */
    UNKNOWN;

    private static final int TIMEOUT_MILLIS = 200;

    static FreeSpace of(Path directory) {
        return CompletableFuture.supplyAsync(
                        () -> isFull(directory) ? EXHAUSTED : NOT_THE_CAUSE,
                        Threads.daemon("disk-space")::start)
                .completeOnTimeout(UNKNOWN, TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .join();
    }

    private static boolean isFull(Path directory) {
        // A file system that cannot be queried reports no space at all.
        return directory.toFile().getTotalSpace() > 0
                && DiskSensor.findSpaceProblem(directory).isPresent();
    }
}
