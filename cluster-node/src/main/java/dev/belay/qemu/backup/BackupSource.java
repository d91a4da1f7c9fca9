package dev.belay.qemu.backup;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/** Provides a point-in-time view of a VM's disks for a backup to read. */
public interface BackupSource {
    /**
     * Captures the point-in-time state of the disks.
     *
     * @param onUnavailable receives the reason if the disks later become unavailable
     * @return the disks by name
     */
    Map<String, RawDisk> open(Consumer<String> onUnavailable) throws IOException;

    /** Throws if the data read so far may not match the captured state. */
    void requireUnchanged();

    /**
     * Returns why the backup's copy failed, if this source caused the failure. Must be called
     * before {@link #release}.
     */
    default Optional<String> diagnoseCopyFailure() {
        return Optional.empty();
    }

    /** Returns the VM's priority. */
    int vmPriority();

    /**
     * Releases the disks. This method is idempotent, and is safe to call even if {@link #open} was
     * never called.
     */
    void release();
}
