package dev.belay.qemu.backup;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;

/** A VM's mirrored disks as they were at one point in time. */
public interface BackupSource {
    /**
     * Fixes the point in time.
     *
     * @param onUnavailable gets the reason if the disks cannot be provided any longer
     * @return the disks by name
     */
    Map<String, RawDisk> open(Consumer<String> onUnavailable) throws IOException;

    /** Fails if what was read so far may not be from that point in time. */
    void requireUnchanged();

    /** Explains a failed copy, if this source is the cause. Call it before {@link #release}. */
    default Optional<String> diagnose() {
        return Optional.empty();
    }

    /** Returns the VM's priority. */
    int priority();

    /** Releases the disks. May be called repeatedly, and without {@link #open}. */
    void release();
}
