package dev.belay.qemu.backup;

import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.NbdClient;
import java.io.IOException;
import java.util.Optional;

/**
 * One disk of a {@link BackupSource}.
 *
 * @param changes empty if the disk's changes are not tracked
 * @param snapshot reads the same data as {@code image}; empty if the disk file does not change
 */
public record SourceDisk(
        DiskSpec spec,
        RawDisk image,
        Optional<DiskChanges> changes,
        Optional<SnapshotOpener> snapshot) {
    interface SnapshotOpener {
        NbdClient open() throws IOException;
    }
}
