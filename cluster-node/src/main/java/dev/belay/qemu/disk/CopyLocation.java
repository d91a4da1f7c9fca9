package dev.belay.qemu.disk;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.FormerName;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Optional;
import java.util.function.Function;

/**
 * Where this server stores its copy of a VM's disks. That may be a directory that was set aside, or
 * one under an earlier name of the VM.
 *
 * @param storedName the name under which the directory is stored
 * @param firstEpoch the copy's first epoch, as the VM counts it now
 */
record CopyLocation(Path directory, VmName storedName, Epoch firstEpoch) {
    /** This method blocks, and changes nothing. */
    static Optional<CopyLocation> find(DiskCopyPaths paths, VmName vm, DiskHistory history)
            throws IOException {
        var location =
                find(paths, vm, epoch -> Optional.of(epoch).filter(history::ownsDisksOfEpoch));
        for (var name : history.formerNames().stream().map(FormerName::vm).distinct().toList()) {
            if (location.isEmpty()) {
                location = find(paths, name, epoch -> history.ownEpochOf(name, epoch));
            }
        }
        return location;
    }

    /** Returns the first directory under the name for whose first epoch the VM has an epoch. */
    static Optional<CopyLocation> find(
            DiskCopyPaths paths, VmName name, Function<Epoch, Optional<Epoch>> ownEpoch)
            throws IOException {
        var directories = new ArrayList<>(paths.setAsideDirectories(name));
        directories.addFirst(paths.directory(name));
        for (var directory : directories) {
            var epoch = DiskCopyMarkers.firstEpoch(directory).flatMap(ownEpoch);
            if (epoch.isPresent()) {
                return Optional.of(new CopyLocation(directory, name, epoch.get()));
            }
        }
        return Optional.empty();
    }
}
