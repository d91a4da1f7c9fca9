package dev.belay.qemu.disk;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.replica.DiskCopyStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Optional;

/** Checks whether a VM could start from this server's copy of its disks, and changes nothing. */
public final class DiskCopyInspection {
    private DiskCopyInspection() {}

    /** Inspects the directory that a start would use. This method blocks. */
    public static DiskCopyStatus inspect(DiskCopyPaths paths, VmName vm, DiskHistory history) {
        try {
            var directories = new ArrayList<>(paths.setAsideDirectories(vm));
            directories.addFirst(paths.directory(vm));
            for (var directory : directories) {
                var firstEpoch = DiskCopyMarkers.firstEpoch(directory);
                if (firstEpoch.filter(history::ownsDisksOfEpoch).isPresent()) {
                    return statusOf(directory, firstEpoch);
                }
            }
            return DiskCopyStatus.MISSING;
        } catch (IOException | UncheckedIOException e) {
            return DiskCopyStatus.unusable(
                    Optional.empty(), "its files cannot be read (%s)".formatted(e.getMessage()));
        }
    }

    private static DiskCopyStatus statusOf(Path directory, Optional<Epoch> firstEpoch)
            throws IOException {
        var marker = DiskCopyMarkers.readMarker(directory);
        var existing = DiskCopyPaths.diskNames(directory);
        if (existing.isEmpty() || DiskCopyMarkers.isUnused(marker)) {
            return DiskCopyStatus.MISSING;
        }
        // Disks with unmerged overlays count as complete, because starting the VM merges them.
        var complete =
                marker.filter(current -> current.kind() == Marker.Kind.UNMERGED_OVERLAY).isPresent()
                        ? existing
                        : IntactDisks.in(directory);
        if (complete.isEmpty()) {
            return DiskCopyStatus.unusable(
                    firstEpoch, "it is incomplete, because a sync to it was interrupted");
        }
        var rollbackFile = directory.resolve(DiskCopyPaths.ROLLBACK_FILE);
        return Files.exists(rollbackFile)
                ? DiskCopyStatus.unusable(
                        firstEpoch,
                        "the server was rolled back to a backup or snapshot, so the data may be older than Belay knows. To accept that, delete "
                                + rollbackFile)
                : new DiskCopyStatus(firstEpoch, complete, Optional.empty());
    }
}
