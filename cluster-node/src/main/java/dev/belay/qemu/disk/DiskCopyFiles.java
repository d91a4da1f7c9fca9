package dev.belay.qemu.disk;

import dev.belay.decision.DiskHistory;
import dev.belay.model.AdoptedDomain;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.UefiFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This server's legs of MIRRORED disks. They stay when the server reboots, and when nothing of the
 * VM runs here; the journal knows which server's are worth something. Beside them a mark says when
 * a leg alone is not the disk (safety.md 18). Blocks.
 */
public final class DiskCopyFiles {
    private static final Logger log = LoggerFactory.getLogger(DiskCopyFiles.class);

    private final DiskCopyPaths paths;
    private final DiskCopyMarkers markers;
    private final QemuImg qemuImg;
    private final DiskCopyCreator creator;
    private final UefiFiles uefi;
    private final FormerVmDisks formerVmDisks;

    /** For changes that come from several threads at once; a disk that hangs holds up no others. */
    private final Map<VmName, Object> locks = new ConcurrentHashMap<>();

    public DiskCopyFiles(QemuSettings settings) {
        this(settings, CopyMonitor.NONE);
    }

    DiskCopyFiles(QemuSettings settings, CopyMonitor monitor) {
        this.paths = new DiskCopyPaths(settings);
        this.markers = new DiskCopyMarkers(paths);
        this.qemuImg = new QemuImg(settings, monitor);
        this.uefi = settings.uefi();
        this.creator = new DiskCopyCreator(paths, markers, qemuImg, ImportedDisks.of(settings), monitor);
        this.formerVmDisks = new FormerVmDisks(paths, markers, this::mergeAllOverlays);
    }

    private boolean allCopiesHaveSizes(VmName vm, List<DiskSpec> disks, List<Long> sizes) {
        for (var i = 0; i < disks.size(); i++) {
            if (!hasSize(paths.copyFile(vm, disks.get(i)), sizes.get(i))) {
                return false;
            }
        }
        return true;
    }

    private static boolean hasSize(Path copyFile, long size) {
        return Files.exists(copyFile) && copyFile.toFile().length() == size;
    }

    private static List<DiskSpec> mirroredDisks(VmSpec spec) {
        return spec.disks().stream().filter(disk -> disk.kind() == DiskKind.MIRRORED).toList();
    }

    /**
     * Without the images of disks that are here: a guest that has run goes on from those alone, and
     * an image may be gone or lie on storage that is away.
     */
    public VmSpec withoutUnneededImages(VmSpec spec) throws IOException {
        return DiskCopyMarkers.isUnused(markers.readMarker(spec.name()))
                ? spec
                : spec.withDisks(
                        spec.disks().stream()
                                .map(disk -> withoutUnneededImage(spec.name(), disk))
                                .toList());
    }

    private DiskSpec withoutUnneededImage(VmName vm, DiskSpec disk) {
        return disk.kind() == DiskKind.MIRRORED && Files.exists(paths.copyFile(vm, disk))
                // One without an image needs a size.
                ? disk.withoutPath().withSizeMiB(Math.max(1, disk.sizeMiB()))
                : disk;
    }

    public DiskCopyPaths paths() {
        return paths;
    }

    // --- For a start ---------------------------------------------------------------------------

    /** Makes each leg the whole disk; those of a VM that never ran from their images. */
    public void prepareForStart(VmSpec spec, Epoch epoch, DiskHistory history) throws IOException {
        var disks = mirroredDisks(spec);
        if (disks.isEmpty()) {
            return;
        }
        var vm = spec.name();
        formerVmDisks.claimDirectory(vm, epoch, history);
        requireNotRolledBack(vm);
        var marker = markers.readMarker(vm);
        boolean neverCreated =
                disks.stream().noneMatch(disk -> Files.exists(paths.copyFile(vm, disk)))
                        && (history.newDiskNames().isEmpty() || paths.diskNames(vm).isEmpty());
        if (!history.hasRun() && (neverCreated || DiskCopyMarkers.isUnused(marker))) {
            creator.createForFirstStart(vm, epoch, disks);
            preallocate(vm, disks);
            enrollCertificates(spec, history);
            return;
        }
        for (var disk : disks) {
            if (!history.newDiskNames().contains(disk.name())) {
                requireExists(vm, disk);
            }
        }
        if (marker.isPresent()) {
            if (marker.get().kind() == Marker.Kind.FILLING) {
                throw new HypervisorException(
                        "The disks of "
                                + vm
                                + " on this server are incomplete because their sync was interrupted. The VM was not started; start it on the server where it last ran.",
                        true);
            }
            mergeAllOverlays(vm, marker.get());
        }
        markers.recordFirstEpoch(vm, epoch);
        markers.clearBase(vm);
        creator.createAddedDisks(vm, disks.stream().filter(disk -> history.newDiskNames().contains(disk.name())).toList());
        creator.enlarge(vm, disks);
        preallocate(vm, disks);
        enrollCertificates(spec, history);
    }

    /**
     * New Secure Boot variables get the current certificates; existing or restored ones only on
     * request.
     */
    private void enrollCertificates(VmSpec spec, DiskHistory history) throws IOException {
        for (var disk : spec.disks()) {
            boolean isNew = !history.hasRun() || history.newDiskNames().contains(disk.name());
            if (disk.isFlash()
                    && (spec.secureBoot2023()
                            || (isNew
                                    && disk.path()
                                            .equals(
                                                    Optional.of(
                                                            uefi.initialVariables().toString()))))) {
                UefiVariables.enrollCertificates(paths.copyFile(spec.name(), disk));
            }
        }
    }

    /** Enlarges the files of a running VM. Whoever has them open still sees the old size. */
    public void growDisks(VmSpec spec) throws IOException {
        creator.enlarge(spec.name(), mirroredDisks(spec));
        preallocate(spec.name(), mirroredDisks(spec));
    }

    /** A thin copy is better than a VM that is down or has no mirror. */
    private void preallocate(VmName vm, List<DiskSpec> disks) {
        for (var disk : disks) {
            try {
                DiskCopySpace.preallocate(qemuImg, paths.copyFile(vm, disk), disk)
                        .ifPresent(reason -> log.warn("A disk of {} stays thin. {}", vm, reason));
            } catch (IOException | HypervisorException e) {
                log.warn("A disk of {} stays thin", vm, e);
            }
        }
    }

    /** Wherever such a disk should be and is not, its image would be an older state of it. */
    private void requireExists(VmName vm, DiskSpec disk) {
        var copyFile = paths.copyFile(vm, disk);
        if (!Files.exists(copyFile)) {
            throw new HypervisorException(
                    "Disk '%s' of %s is missing from %s, so the VM cannot start on this server. Check that the file system is mounted, or restore the file; the VM then starts automatically. If the file is lost, another server may have an older copy in the same directory. If there is no usable copy, delete and recreate the VM."
                            .formatted(disk.name(), vm, copyFile),
                    true);
        }
    }

    /**
     * Returns the complete disk files of a stopped VM, by disk name. Nothing of the VM may run
     * here.
     */
    public Map<String, Path> offlineFiles(VmSpec spec, DiskHistory history) throws IOException {
        var vm = spec.name();
        var files =
                mirroredDisks(spec).stream()
                        .collect(Collectors.toMap(DiskSpec::name, disk -> paths.copyFile(vm, disk)));
        var marker = markers.readMarker(vm);
        if (!formerVmDisks.belongsToVm(vm, history)
                || Files.exists(paths.rollbackFile(vm))
                || marker.filter(existingMarker -> existingMarker.kind() != Marker.Kind.OVERLAID).isPresent()
                || !files.values().stream().allMatch(Files::exists)) {
            throw new HypervisorException(
                    "%s does not have a complete, up-to-date copy of every disk of '%s'. Newly added or inherited disks appear there at the next start. See: belay vm disks %2$s"
                            .formatted(paths.root(), vm),
                    true);
        }
        if (marker.isPresent()) {
            mergeAllOverlays(vm, marker.get());
        }
        return files;
    }

    /** A guest may write to them from here on. */
    public void markInUse(VmName vm) throws IOException {
        markers.clearBase(vm);
        markers.clearUnusedDisks(vm);
        if (DiskCopyMarkers.isUnused(markers.readMarker(vm))) {
            markers.removeMarker(vm);
        }
    }

    /**
     * What {@link DiskCopyPaths#activeOverlay} and {@link DiskCopyPaths#hiddenOverlay} hold goes into the leg, however
     * often it is tried.
     */
    private void mergeAllOverlays(VmName vm, Marker marker) throws IOException {
        var remaining = new TreeSet<>(marker.disks());
        for (var disk : marker.disks()) {
            mergeOverlays(vm, disk, marker.epoch());
            remaining.remove(disk);
            markers.writeMarker(vm, new Marker(marker.kind(), marker.epoch(), List.copyOf(remaining)));
        }
        markers.removeMarker(vm);
        paths.removeOverlays(vm);
    }

    private void mergeOverlays(VmName vm, String disk, Epoch epoch) throws IOException {
        var overlays = List.of(paths.activeOverlay(vm, disk, epoch), paths.hiddenOverlay(vm, disk, epoch));
        if (!Files.exists(paths.copyFile(vm, disk)) && overlays.stream().noneMatch(Files::exists)) {
            // Taken away from the VM, and removed by an operator. Its own were looked for before.
            return;
        }
        for (var file : overlays) {
            if (!Files.exists(file)) {
                throw new HypervisorException(
                        "The latest writes to disk '"
                                + disk
                                + "' of "
                                + vm
                                + " are in "
                                + file
                                + ", which is missing. The VM was not started. Restore the file. Only if it is permanently lost and you accept an older state of the disk, delete "
                                + paths.markerFile(vm)
                                + ".",
                        false);
            }
        }
        qemuImg.requireOverlayOf(disk, overlays.getFirst(), overlays.getLast(), "qcow2");
        qemuImg.requireOverlayOf(disk, overlays.getLast(), paths.copyFile(vm, disk), "raw");
        for (var file : overlays) {
            qemuImg.commit(disk, file);
        }
        DurableFile.force(paths.copyFile(vm, disk), StandardOpenOption.WRITE);
    }

    // --- For a secondary -----------------------------------------------------------------------

    /**
     * Legs that are worth nothing until {@link #markSynced}. Once they were filled for an epoch, they
     * may be the newest there are: an order that comes so late is refused.
     *
     * @param withOverlays with fresh overlays
     * @return whose bytes they still hold, so that only what has changed since has to be copied;
     *     empty: nobody knows how old their bytes are, or they are new, and zero
     */
    Optional<Epoch> prepareForSync(VmSpec spec, Epoch epoch, DiskHistory history, boolean withOverlays)
            throws IOException {
        var vm = spec.name();
        var disks = mirroredDisks(spec);
        if (disks.isEmpty()) {
            return Optional.empty();
        }
        formerVmDisks.claimDirectory(vm, epoch, history);
        markers.recordFirstEpoch(vm, epoch);
        var syncedEpoch = markers.syncedEpoch(vm);
        if (syncedEpoch.filter(previous -> !epoch.isAfter(previous)).isPresent()) {
            throw new HypervisorException(
                    "The disks of %s on this server were already in sync at epoch %s, so the sync request for epoch %s is stale. Nothing was changed."
                            .formatted(vm, syncedEpoch.get(), epoch),
                    true);
        }
        // Before anything is touched: an image that cannot be read any more may be why a leg is
        // needed.
        var sizes = new ArrayList<Long>();
        for (var disk : disks) {
            sizes.add(
                    spec.adopted()
                            .filter(_ -> disk.isFlash())
                            .map(AdoptedDomain::flashBytes)
                            .orElseGet(() -> requiredCopySize(vm, disk)));
        }
        var baseEpoch =
                allCopiesHaveSizes(vm, disks, sizes)
                        ? markers.baseEpoch(vm, Files.exists(paths.flushCounter(vm)))
                        : Optional.<Epoch>empty();
        mergeDetachedDisks(vm, disks);
        markers.writeMarker(
                vm,
                new Marker(Marker.Kind.FILLING, epoch, disks.stream().map(DiskSpec::name).toList()));
        markers.clearBase(vm);
        markers.clearUnusedDisks(vm);
        markers.clearRolledBack(vm);
        paths.removeOverlays(vm);
        for (var i = 0; i < disks.size(); i++) {
            var disk = disks.get(i);
            var copyFile = paths.copyFile(vm, disk);
            if (!hasSize(copyFile, sizes.get(i))) {
                if (Files.exists(copyFile) && Files.size(copyFile) > sizes.get(i)) {
                    log.warn(
                            "{} was larger than the VM specification allows and is being recreated. To grow a disk, use belay vm change",
                            copyFile);
                    Files.delete(copyFile);
                }
                DiskCopySpace.setLength(copyFile, disk, sizes.get(i));
            }
            // What is the same there will not be written again, and may be in memory only.
            DurableFile.force(copyFile, StandardOpenOption.WRITE);
            if (withOverlays) {
                qemuImg.createOverlay(disk, paths.hiddenOverlay(vm, disk, epoch), copyFile, "raw");
                qemuImg.createOverlay(
                        disk,
                        paths.activeOverlay(vm, disk, epoch),
                        paths.hiddenOverlay(vm, disk, epoch),
                        "qcow2");
            }
        }
        preallocate(vm, disks);
        DurableFile.force(paths.directory(vm));
        return baseEpoch;
    }

    /**
     * Returns the size for a second copy, without the disk's image where possible: that may be long
     * gone.
     */
    private long requiredCopySize(VmName vm, DiskSpec disk) {
        long specifiedBytes = disk.sizeMiB() * QemuImg.MIB;
        long localBytes = paths.copyFile(vm, disk).toFile().length();
        if (specifiedBytes > 0 && specifiedBytes == localBytes) {
            return specifiedBytes;
        }
        if (disk.path().map(Path::of).filter(image -> !Files.isReadable(image)).isEmpty()) {
            return qemuImg.size(disk);
        }
        if (disk.isFlash() && localBytes == 0) {
            return uefi.initialVariables().toFile().length();
        }
        if (specifiedBytes == 0 && localBytes == 0) {
            throw new HypervisorException(
                    "The size of disk '%s' is unknown on this server because its image %s is missing. Restore the image, or stop the VM and replace 'image' with 'sizeMiB' in its file (belay vm disks shows the size)."
                            .formatted(disk.name(), disk.path().orElseThrow()),
                    true);
        }
        return specifiedBytes > 0 ? specifiedBytes : localBytes;
    }

    /** A disk that was taken away from the VM may come back to it, and has to be whole then. */
    private void mergeDetachedDisks(VmName vm, List<DiskSpec> disks) throws IOException {
        var names = disks.stream().map(DiskSpec::name).toList();
        var marker = markers.readMarker(vm);
        if (marker.filter(existingMarker -> existingMarker.kind() == Marker.Kind.OVERLAID).isPresent()) {
            for (var disk : marker.get().disks()) {
                if (!names.contains(disk)) {
                    mergeOverlays(vm, disk, marker.get().epoch());
                }
            }
        }
    }

    /** In lockstep, or mirrored: each leg is the whole disk from here on. Any thread. */
    public void markSynced(VmName vm, Epoch epoch) throws IOException {
        synchronized (lockFor(vm)) {
            if (markers.isMarked(vm, Marker.Kind.FILLING, epoch)) {
                markers.recordBase(vm, epoch);
                markers.recordSyncedEpoch(vm, epoch);
                markers.removeMarker(vm);
            }
        }
    }

    private Object lockFor(VmName vm) {
        return locks.computeIfAbsent(vm, _ -> new Object());
    }

    /** Whether the secondary of this epoch was never seen in lockstep. */
    public boolean isSyncing(VmName vm, Epoch epoch) throws IOException {
        return markers.isMarked(vm, Marker.Kind.FILLING, epoch);
    }

    /**
     * From here on these disks' legs alone are not the disks; on the disk when this returns.
     *
     * @return these, and those that an earlier attempt marked and {@link #markMerged} did not
     *     unmark yet
     */
    public List<String> markOverlaid(VmName vm, Epoch epoch, List<String> disks) throws IOException {
        synchronized (lockFor(vm)) {
            var markedDisks = overlaidDisks(vm, epoch);
            var allDisks = new TreeSet<>(markedDisks);
            allDisks.addAll(disks);
            if (allDisks.size() > markedDisks.size()) {
                // Durable with the mark.
                Files.deleteIfExists(paths.baseFile(vm));
                markers.writeMarker(vm, new Marker(Marker.Kind.OVERLAID, epoch, List.copyOf(allDisks)));
            }
            return List.copyOf(allDisks);
        }
    }

    private List<String> overlaidDisks(VmName vm, Epoch epoch) throws IOException {
        return markers.readMarker(vm)
                .filter(existingMarker -> existingMarker.kind() == Marker.Kind.OVERLAID && existingMarker.epoch().equals(epoch))
                .map(Marker::disks)
                .orElse(List.of());
    }

    /**
     * The disk's overlays are written back, and its leg is the whole disk again. Before the guest
     * writes anything into it: at the next start the overlays would be written over that.
     */
    public void markMerged(VmName vm, Epoch epoch, DiskSpec disk) throws IOException {
        synchronized (lockFor(vm)) {
            var remaining = new TreeSet<>(overlaidDisks(vm, epoch));
            if (!remaining.remove(disk.name())) {
                return;
            }
            DurableFile.force(paths.copyFile(vm, disk), StandardOpenOption.WRITE);
            if (remaining.isEmpty()) {
                markers.removeMarker(vm);
            } else {
                markers.writeMarker(vm, new Marker(Marker.Kind.OVERLAID, epoch, List.copyOf(remaining)));
            }
        }
    }

    // --- Clearing away -------------------------------------------------------------------------

    /** Deletes this epoch's overlays, unless they are part of the disk. */
    public void discardOverlays(VmSpec spec, Epoch epoch) throws IOException {
        if (!markers.isMarked(spec.name(), Marker.Kind.OVERLAID, epoch)) {
            for (var disk : mirroredDisks(spec)) {
                Files.deleteIfExists(paths.activeOverlay(spec.name(), disk, epoch));
                Files.deleteIfExists(paths.hiddenOverlay(spec.name(), disk, epoch));
            }
        }
    }

    /**
     * Deletes all VMs' overlays that are no part of a disk; legs stay, they are the users' data,
     * and so does what is not ours. Whatever is wrong with one folder keeps no server from being
     * clean: an overlay that is left over is in nobody's way.
     */
    public void removeStaleOverlays() throws IOException {
        listVms().forEach(this::removeStaleOverlays);
    }

    private List<VmName> listVms() throws IOException {
        var vms = new ArrayList<VmName>();
        for (var directory : paths.directories()) {
            paths.vmOf(directory)
                    .filter(name -> directory.equals(paths.directory(name)))
                    .ifPresentOrElse(
                            vms::add,
                            () -> log.debug("{} does not belong to a VM; ignoring it", directory));
        }
        return vms;
    }

    /**
     * Notes of all legs that they are older than the journal knows, also of those that were set
     * aside when that was: an heir may have taken them since.
     */
    public void markAllOutdated() throws IOException {
        for (var directory : paths.directories()) {
            if (paths.vmOf(directory).isPresent()) {
                DiskCopyMarkers.markRolledBack(directory);
            }
        }
    }

    private void requireNotRolledBack(VmName vm) {
        var rollbackMarker = paths.rollbackFile(vm);
        if (Files.exists(rollbackMarker)) {
            throw new HypervisorException(
                    "This server was rolled back to a backup or snapshot, including the disks of %s. The VM was not started here; a server with newer disks can start it. Only if there is none and you accept the older data, delete %s."
                            .formatted(vm, rollbackMarker),
                    true);
        }
    }

    /** Sets aside all legs: they are of VMs of an earlier cluster. */
    public void setAllAside() throws IOException {
        for (var directory : paths.directories()) {
            var vm = paths.vmOf(directory);
            if (vm.isPresent()) {
                formerVmDisks.setAsideFromPreviousCluster(vm.get(), directory);
            }
        }
    }

    /**
     * What others go on with is copied here anew after the next boot only where it has changed.
     * Once nothing runs here any more, and before the machine is shut down.
     */
    public void flushAll() throws IOException {
        for (var vm : listVms()) {
            try {
                markers.flushAndRecordBase(vm);
            } catch (IOException e) {
                log.warn(
                        "Disk copies in {} will need a comparison or a full resync: {}",
                        paths.directory(vm),
                        e.getMessage());
            }
        }
    }

    private void removeStaleOverlays(VmName vm) {
        try {
            if (markers.readMarker(vm).filter(existingMarker -> existingMarker.kind() == Marker.Kind.OVERLAID).isEmpty()) {
                paths.removeOverlays(vm);
            }
        } catch (IOException e) {
            log.warn(
                    "Cannot scan {}: {}. Its contents are left untouched. The VM cannot start from this directory until its mark.json is readable; other VMs are not affected.",
                    paths.directory(vm),
                    e.getMessage());
        }
    }

    /** Whether something can be written to the legs' disk now, within that time. */
    public boolean canWrite(Duration timeout) {
        return DiskStallDetector.canWrite(paths.root(), timeout);
    }
}
