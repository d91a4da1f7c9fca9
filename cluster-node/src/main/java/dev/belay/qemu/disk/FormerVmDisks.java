package dev.belay.qemu.disk;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskHistory.Inheritance;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the disk copies that former (deleted) VMs have left on this server. The copies are the
 * user's data and must be preserved. When a new VM with the same name needs their directory, it is
 * renamed ("set aside"). It is moved back if a VM inherits the disks.
 *
 * <p>Epochs (instance numbers) distinguish VMs with the same name: the first epoch recorded in a
 * directory identifies its owner.
 *
 * <p>A {@link Marker} file records that copies are incomplete, unused, or unmerged (their latest
 * writes are in overlay files).
 *
 * <p>All methods block.
 */
final class FormerVmDisks {
    private static final Logger log = LoggerFactory.getLogger(FormerVmDisks.class);

    private static final Object MOVE_LOCK = new Object();

    interface OverlayMerger {
        void merge(VmName vm, Marker marker) throws IOException;
    }

    private final DiskCopyPaths paths;
    private final DiskCopyMarkers markers;
    private final OverlayMerger merger;

    FormerVmDisks(DiskCopyPaths paths, DiskCopyMarkers markers, OverlayMerger merger) {
        this.paths = paths;
        this.markers = markers;
        this.merger = merger;
    }

    /**
     * Ensures that the VM's directory holds only disks that the VM owns, and moves them there from
     * wherever this server has them.
     */
    void claimDirectory(VmName vm, Epoch epoch, DiskHistory history) throws IOException {
        boolean inherits = inherits(history);
        if (Files.exists(paths.directory(vm))
                && (!ownsDirectory(vm, history) || (inherits && isEmptyLeftover(vm)))) {
            setAside(vm, paths.setAsideDirectory(vm, epoch));
        }
        if (inherits && !Files.exists(paths.directory(vm))) {
            synchronized (MOVE_LOCK) {
                var location = CopyLocation.find(paths, vm, history);
                if (location.isEmpty() && history.inheritance().isPresent()) {
                    location = findUnclaimed(history.inheritance().get(), epoch);
                }
                if (location.isPresent()) {
                    moveIntoPlace(vm, location.get());
                }
            }
        }
    }

    static boolean inherits(DiskHistory history) {
        return !history.inheritedEpochs().isEmpty()
                || !history.formerNames().isEmpty()
                || history.inheritance().isPresent();
    }

    /** Before cluster version 5, another VM can have been given the same disks. */
    private Optional<CopyLocation> findUnclaimed(Inheritance inheritance, Epoch epoch)
            throws IOException {
        var location =
                CopyLocation.find(
                        paths,
                        inheritance.vm(),
                        stored ->
                                Optional.of(epoch).filter(_ -> inheritance.includesEpoch(stored)));
        if (location.filter(found -> OpenCopy.isOpen(found.directory())).isPresent()) {
            throw new HypervisorException(
                    "VM '%s' is using the disks that this VM was to inherit. Stop one of the two, and delete it."
                            .formatted(inheritance.vm()),
                    true);
        }
        return location;
    }

    /**
     * A copy that gets another epoch passes through a staging directory, which survives a crash.
     */
    private void moveIntoPlace(VmName vm, CopyLocation location) throws IOException {
        var directory = location.directory();
        var epoch = location.firstEpoch();
        if (!location.storedName().equals(vm)
                || !DiskCopyMarkers.firstEpoch(directory).equals(Optional.of(epoch))) {
            OpenCopy.supersede(directory);
            var staging = paths.stagingDirectory(vm, epoch, location.storedName());
            moveDurably(directory, staging);
            directory = staging;
        }
        if (DiskCopyPaths.stagingEpoch(directory).isPresent()) {
            DiskCopyMarkers.resetFirstEpoch(directory, epoch);
        }
        moveDurably(directory, paths.directory(vm));
        log.info("{} is reusing the disks from {}", vm, location.directory());
    }

    boolean ownsDirectory(VmName vm, DiskHistory history) throws IOException {
        return markers.firstEpoch(vm).map(history::ownsDisksOfEpoch).orElse(history.hasVmRun());
    }

    /**
     * Returns whether the directory has neither an owner nor any disks. An interrupted removal can
     * leave it in that state.
     */
    private boolean isEmptyLeftover(VmName vm) throws IOException {
        var marker = markers.readMarker(vm);
        return markers.firstEpoch(vm).isEmpty()
                && paths.diskNames(vm).isEmpty()
                && (marker.isEmpty() || DiskCopyMarkers.isUnused(marker));
    }

    private void setAside(VmName vm, Path setAsideDirectory) throws IOException {
        var marker = markers.readMarker(vm);
        var unusedCopies =
                DiskCopyMarkers.isUnused(marker) ? marker.get().disks() : List.<String>of();
        if (isEmptyLeftover(vm)
                || (DiskCopyMarkers.isUnused(marker)
                        && unusedCopies.containsAll(paths.diskNames(vm)))) {
            // No guest has written to these copies, so they can be deleted.
            removeCopies(vm, unusedCopies);
            if (!Files.exists(paths.directory(vm))) {
                return;
            }
        }
        var logSuffix = tryMergeOverlays(vm, marker);
        moveDurably(paths.directory(vm), setAsideDirectory);
        log.warn(
                "Disks of former VM '{}' were moved to {}{}. Remove them when they are no longer needed",
                vm,
                setAsideDirectory,
                logSuffix);
    }

    /**
     * Sets the directory aside even if its files are unreadable. Otherwise, an unreadable file
     * would prevent this server from joining a new cluster.
     */
    private void forceSetAside(VmName vm, Path setAsideDirectory) throws IOException {
        try {
            setAside(vm, setAsideDirectory);
        } catch (IOException e) {
            log.warn(
                    "Moving the disks of former VM '{}' to {} unchanged: {}",
                    vm,
                    setAsideDirectory,
                    e.getMessage());
            moveDurably(paths.directory(vm), setAsideDirectory);
        }
    }

    private void moveDurably(Path directory, Path setAsideDirectory) throws IOException {
        // A VM with a new name may be looking for this directory.
        synchronized (MOVE_LOCK) {
            Files.move(directory, setAsideDirectory, StandardCopyOption.ATOMIC_MOVE);
        }
        DurableFile.force(paths.root());
    }

    /**
     * Permanently sets aside a directory that dates from a previous cluster, and erases its
     * recorded epochs. Epoch numbering starts over in a new cluster, so a new VM could otherwise
     * appear to own the directory.
     *
     * @param directory the VM's current directory, or a directory that was set aside earlier
     */
    void setAsideFromPreviousCluster(VmName vm, Path directory) throws IOException {
        var setAsideDirectory = directory;
        if (!paths.isFromPreviousCluster(vm, directory)) {
            setAsideDirectory = paths.directoryForPreviousCluster(vm);
            if (directory.equals(paths.directory(vm))) {
                forceSetAside(vm, setAsideDirectory);
            } else {
                moveDurably(directory, setAsideDirectory);
            }
        }
        if (Files.exists(setAsideDirectory)) {
            DiskCopyMarkers.clearEpochs(setAsideDirectory);
        }
    }

    /**
     * Merges any overlay files that hold the latest writes into the disks. Returns a log message
     * suffix that describes the resulting state of the disks.
     */
    private String tryMergeOverlays(VmName vm, Optional<Marker> marker) throws IOException {
        if (marker.filter(existingMarker -> existingMarker.kind() == Marker.Kind.UNMERGED_OVERLAY)
                .isEmpty()) {
            paths.removeOverlays(vm);
            return marker.isEmpty() ? "" : "; they are incomplete copies";
        }
        try {
            merger.merge(vm, marker.get());
            return "";
        } catch (HypervisorException | IOException e) {
            // A failed merge need not block the new VM. The overlays use relative backing paths, so
            // they stay valid after the move.
            log.warn(
                    "Could not merge the overlays of former VM '{}'; keeping them next to its disks",
                    vm,
                    e);
            return "; the latest writes are in overlay files next to them, which could not be merged";
        }
    }

    /**
     * Deletes the copies and their metadata. The directory is kept only if it holds unknown files.
     */
    private void removeCopies(VmName vm, List<String> diskNames) throws IOException {
        for (var disk : diskNames) {
            Files.deleteIfExists(paths.diskFile(vm, disk));
        }
        paths.removeOverlays(vm);
        DiskCopyPaths.removePartialFiles(paths.directory(vm));
        DiskCopyPaths.removeMetadata(paths.directory(vm));
    }
}
