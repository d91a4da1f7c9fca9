package dev.belay.qemu.backup;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Provides a point-in-time view of a VM's disks for a backup to read. */
public interface BackupSource {
    /**
     * Captures the point-in-time state of the disks.
     *
     * @param onUnavailable receives the reason if the disks later become unavailable
     */
    List<SourceDisk> open(Consumer<String> onUnavailable) throws IOException;

    /** Throws if the data read so far may not match the captured state. */
    void requireUnchanged();

    /** Like {@link #requireUnchanged}, for checks that are slow. Called once, after the copy. */
    default void confirmUnchanged() throws IOException {}

    /**
     * Returns why copying the disks failed, if this source caused the failure. Must be called
     * before {@link #release}.
     */
    default Optional<String> diagnoseCopyFailure() {
        return Optional.empty();
    }

    int vmPriority();

    /**
     * Releases the disks. This method is idempotent, and is safe to call even if {@link #open} was
     * never called.
     */
    void release();
}
