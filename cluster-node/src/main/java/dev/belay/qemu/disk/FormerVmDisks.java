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
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What earlier VMs left where a VM of the same name has its legs. It is the users' data, also when
 * they deleted the VM: it is set aside for a new one, and comes back for an heir. Blocks.
 */
final class FormerVmDisks {
    private static final Logger log = LoggerFactory.getLogger(FormerVmDisks.class);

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

    /** The VM's folder holds nothing but its own from here on. */
    void claimDirectory(VmName vm, Epoch epoch, DiskHistory history) throws IOException {
        boolean inherits = !history.inheritedEpochs().isEmpty() || history.inheritance().isPresent();
        if (Files.exists(paths.directory(vm)) && (!belongsToVm(vm, history) || (inherits && isEmptyLeftover(vm)))) {
            setAside(vm, paths.setAsideDirectory(vm, epoch));
        }
        if (!Files.exists(paths.directory(vm)) && !history.inheritedEpochs().isEmpty()) {
            restoreSetAsideDirectory(vm, history);
        }
        if (!Files.exists(paths.directory(vm)) && history.inheritance().isPresent()) {
            inherit(vm, epoch, history.predecessorEpoch(), history.inheritance().get());
        }
    }

    /**
     * The disks of a VM of another name become this one's. On their way they lie under a name that
     * tells whose they will be: whoever dies in the middle goes on from there.
     */
    private void inherit(VmName vm, Epoch epoch, Epoch predecessorEpoch, Inheritance inheritance) throws IOException {
        var staging = paths.findStagingDirectory(vm, predecessorEpoch, inheritance.vm());
        if (staging.isEmpty()) {
            var source = findDirectory(inheritance);
            if (source.isEmpty()) {
                return;
            }
            staging = Optional.of(paths.stagingDirectory(vm, epoch, inheritance.vm()));
            Files.move(source.get(), staging.get(), StandardCopyOption.ATOMIC_MOVE);
        }
        DiskCopyMarkers.resetFirstEpoch(staging.get(), epoch);
        Files.move(staging.get(), paths.directory(vm), StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.root());
        log.info("{} is reusing the disks of former VM '{}'", vm, inheritance.vm());
    }

    private Optional<Path> findDirectory(Inheritance inheritance) throws IOException {
        var directories = new ArrayList<>(paths.setAsideDirectories(inheritance.vm()));
        directories.add(paths.directory(inheritance.vm()));
        for (var directory : directories) {
            if (DiskCopyMarkers.firstEpoch(directory).filter(inheritance::includes).isPresent()) {
                return Optional.of(directory);
            }
        }
        return Optional.empty();
    }

    boolean belongsToVm(VmName vm, DiskHistory history) throws IOException {
        return markers.firstEpoch(vm).map(history::owns).orElse(history.hasRun());
    }

    /** Left by a removal that was cut short: whose it was is not known, and nothing is in it. */
    private boolean isEmptyLeftover(VmName vm) throws IOException {
        var marker = markers.readMarker(vm);
        return markers.firstEpoch(vm).isEmpty()
                && paths.diskNames(vm).isEmpty()
                && (marker.isEmpty() || DiskCopyMarkers.isUnused(marker));
    }

    private void setAside(VmName vm, Path setAsideDirectory) throws IOException {
        var marker = markers.readMarker(vm);
        var unusedCopies = DiskCopyMarkers.isUnused(marker) ? marker.get().disks() : List.<String>of();
        if (isEmptyLeftover(vm) || (DiskCopyMarkers.isUnused(marker) && unusedCopies.containsAll(paths.diskNames(vm)))) {
            // Copies of an image.
            remove(vm, unusedCopies);
            if (!Files.exists(paths.directory(vm))) {
                return;
            }
        }
        var logSuffix = tryMergeOverlays(vm, marker);
        move(paths.directory(vm), setAsideDirectory);
        log.warn(
                "Disks of former VM '{}' were moved to {}{}. Remove them when they are no longer needed",
                vm,
                setAsideDirectory,
                logSuffix);
    }

    /** A new cluster waits for no file that cannot be read. */
    private void forceSetAside(VmName vm, Path setAsideDirectory) throws IOException {
        try {
            setAside(vm, setAsideDirectory);
        } catch (IOException e) {
            log.warn(
                    "Moving the disks of former VM '{}' to {} unchanged: {}",
                    vm,
                    setAsideDirectory,
                    e.getMessage());
            move(paths.directory(vm), setAsideDirectory);
        }
    }

    private void move(Path directory, Path setAsideDirectory) throws IOException {
        Files.move(directory, setAsideDirectory, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.root());
    }

    /**
     * Sets aside what VMs of an earlier cluster left, for good: epochs begin anew in a new cluster,
     * so one that was noted there would be taken for one of a new VM.
     *
     * @param directory a VM's own, or one that was set aside before
     */
    void setAsideFromPreviousCluster(VmName vm, Path directory) throws IOException {
        var setAsideDirectory = directory;
        if (!paths.isFromPreviousCluster(vm, directory)) {
            setAsideDirectory = paths.newPreviousClusterDirectory(vm);
            if (directory.equals(paths.directory(vm))) {
                forceSetAside(vm, setAsideDirectory);
            } else {
                move(directory, setAsideDirectory);
            }
        }
        if (Files.exists(setAsideDirectory)) {
            DiskCopyMarkers.clearEpochs(setAsideDirectory);
        }
    }

    private void restoreSetAsideDirectory(VmName vm, DiskHistory history) throws IOException {
        for (var setAsideDirectory : paths.setAsideDirectories(vm)) {
            if (DiskCopyMarkers.firstEpoch(setAsideDirectory).filter(history::owns).isPresent()) {
                Files.move(setAsideDirectory, paths.directory(vm), StandardCopyOption.ATOMIC_MOVE);
                DurableFile.force(paths.root());
                log.info("{} is reusing the disks from {}", vm, setAsideDirectory);
                return;
            }
        }
    }

    /** Makes them whole if they can be. Returns what is to be said of them. */
    private String tryMergeOverlays(VmName vm, Optional<Marker> marker) throws IOException {
        if (marker.filter(existingMarker -> existingMarker.kind() == Marker.Kind.OVERLAID).isEmpty()) {
            paths.removeOverlays(vm);
            return marker.isEmpty() ? "" : "; they are incomplete copies";
        }
        try {
            merger.merge(vm, marker.get());
            return "";
        } catch (HypervisorException | IOException e) {
            // No reason to keep the new VM waiting: the overlays name what is below them by a path
            // that goes with them.
            log.warn(
                    "Could not merge the overlays of former VM '{}'; keeping them next to its disks",
                    vm,
                    e);
            return "; the latest writes are in overlay files next to them, which could not be merged";
        }
    }

    /** The folder stays only if somebody else's files are in it. */
    private void remove(VmName vm, List<String> diskNames) throws IOException {
        for (var disk : diskNames) {
            Files.deleteIfExists(paths.copyFile(vm, disk));
        }
        paths.removeOverlays(vm);
        DiskCopyPaths.removePartialFiles(paths.directory(vm));
        DiskCopyPaths.removeMetadata(paths.directory(vm));
    }
}
