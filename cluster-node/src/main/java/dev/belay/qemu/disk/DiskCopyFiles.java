package dev.belay.qemu.disk;

import static java.util.stream.Collectors.toMap;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.AdoptedDomain;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.DurableFile;
import dev.belay.os.SparseFile;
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
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages this server's copies of mirrored disks. The copies are kept across reboots, and also
 * while the VM runs elsewhere. The cluster log records which servers have up-to-date copies.
 *
 * <p>Each instance of a VM has a number, its epoch. The resync base is the epoch whose data the
 * copies hold. If the primary has tracked the changes since then, a sync needs to transfer only
 * those changes.
 *
 * <p>A marker file records that a copy is incomplete (safety rule 18). {@code SYNC_INCOMPLETE}
 * means that a sync into the copy has not finished. {@code UNMERGED_OVERLAY} means that the latest
 * writes are still in overlay files, which a lockstep secondary created. A marker can also record
 * that no guest has used the copies yet.
 *
 * <p>All methods block.
 */
public final class DiskCopyFiles {
    private static final Logger log = LoggerFactory.getLogger(DiskCopyFiles.class);

    private final DiskCopyPaths paths;
    private final DiskCopyMarkers markers;
    private final QemuImg qemuImg;
    private final KeptCopies keptCopies;
    private final DiskCopyCreator creator;
    private final UefiFiles uefi;
    private final FormerVmDisks formerVmDisks;
    private final CopyStamps stamps;
    private final CopyListener listener;

    /**
     * Guards only the marker updates that can come from several threads at once. Each VM has its
     * own lock, so that one hung disk does not block other VMs.
     */
    private final Map<VmName, Object> locks = new ConcurrentHashMap<>();

    public DiskCopyFiles(QemuSettings settings) {
        this(settings, CopyMonitor.NONE, CopyListener.NONE);
    }

    DiskCopyFiles(QemuSettings settings, CopyMonitor monitor, CopyListener listener) {
        this.listener = listener;
        this.stamps = new CopyStamps(settings);
        this.paths = new DiskCopyPaths(settings);
        this.markers = new DiskCopyMarkers(paths);
        this.qemuImg = new QemuImg(settings, monitor);
        this.uefi = settings.uefiFiles();
        this.keptCopies = new KeptCopies(paths, qemuImg, settings.serverName());
        this.creator =
                new DiskCopyCreator(paths, markers, qemuImg, ImportedDisks.of(settings), monitor);
        this.formerVmDisks = new FormerVmDisks(paths, markers, this::mergeAllOverlays);
    }

    private boolean allCopiesHaveSizes(VmName vm, List<DiskSpec> disks, List<Long> sizes) {
        for (var i = 0; i < disks.size(); i++) {
            if (!hasSize(paths.diskFile(vm, disks.get(i)), sizes.get(i))) {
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

    static List<String> mirroredDiskNames(VmSpec spec) {
        return mirroredDisks(spec).stream().map(DiskSpec::name).toList();
    }

    /**
     * Returns the specification without the source image of each disk that has a local copy. Once a
     * guest has run, the images are not needed and may be missing.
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
        return disk.kind() == DiskKind.MIRRORED && Files.exists(paths.diskFile(vm, disk))
                // A disk without an image needs a size.
                ? disk.withoutPath().withSizeMiB(Math.max(1, disk.sizeMiB()))
                : disk;
    }

    public DiskCopyPaths paths() {
        return paths;
    }

    /** Returns false if a mirrored disk's path may no longer lead to the file that is in use. */
    public boolean isInPlace(VmName vm, DiskSpec disk) {
        return disk.kind() != DiskKind.MIRRORED
                || OpenCopy.isInPlace(paths.directory(vm), disk.name());
    }

    // --- Starting a VM ---

    /**
     * Makes each copy complete by merging any overlays. For a VM that has never run, creates the
     * copies from their images.
     */
    public void prepareForStart(VmSpec spec, Epoch epoch, DiskHistory history) throws IOException {
        var disks = mirroredDisks(spec);
        if (disks.isEmpty()) {
            return;
        }
        var vm = spec.name();
        OpenCopy.supersede(paths.directory(vm));
        formerVmDisks.claimDirectory(vm, epoch, history);
        undoUnstartedSync(vm);
        var marker = markers.readMarker(vm);
        boolean neverCreated =
                disks.stream().noneMatch(disk -> Files.exists(paths.diskFile(vm, disk)))
                        && (history.newDiskNames().isEmpty() || paths.diskNames(vm).isEmpty());
        boolean isFirstStart =
                !history.hasVmRun() && (neverCreated || DiskCopyMarkers.isUnused(marker));
        var names = mirroredDiskNames(spec);
        var admission =
                CopyAdmission.judge(
                        paths,
                        stamps,
                        vm,
                        names.stream()
                                .filter(name ->
                                        !isFirstStart && !history.newDiskNames().contains(name))
                                .toList(),
                        history);
        admission.admitForStart(listener);
        if (isFirstStart) {
            creator.createForFirstStart(vm, epoch, disks);
            markers.clearRolledBack(vm);
            preallocate(vm, disks);
            enrollCertificates(spec, history);
            listener.onOpened(admission.open(names));
            return;
        }
        if (marker.isPresent()) {
            if (marker.get().kind() == Marker.Kind.SYNC_INCOMPLETE) {
                throw new HypervisorException(
                        "The disks of "
                                + vm
                                + " on this server are incomplete because their sync was interrupted. The VM was not started; start it on the server where it last ran.",
                        true);
            }
            mergeAllOverlays(vm, marker.get());
        }
        markers.recordFirstEpoch(vm, epoch);
        markers.clearResyncBase(vm);
        creator.createAddedDisks(
                vm,
                disks.stream()
                        .filter(disk -> history.newDiskNames().contains(disk.name()))
                        .toList());
        creator.enlarge(vm, disks);
        preallocate(vm, disks);
        enrollCertificates(spec, history);
        listener.onOpened(admission.open(names));
    }

    /** Undoes {@link #prepareForSync} if the primary never began to write. */
    private void undoUnstartedSync(VmName vm) throws IOException {
        var marker = markers.readMarker(vm);
        var intactDisks =
                marker.isPresent() ? IntactDisks.in(paths.directory(vm)) : List.<String>of();
        if (intactDisks.isEmpty()) {
            return;
        }
        for (var disk : marker.orElseThrow().disks()) {
            if (!intactDisks.contains(disk)) {
                // This file was created empty for the sync.
                Files.deleteIfExists(paths.diskFile(vm, disk));
            }
        }
        paths.removeOverlays(vm);
        markers.removeMarker(vm);
        IntactDisks.delete(paths.directory(vm));
    }

    /**
     * Adds the current Secure Boot certificates to a new UEFI variable store. An existing or
     * restored store is updated only if the specification requests it.
     */
    private void enrollCertificates(VmSpec spec, DiskHistory history) throws IOException {
        for (var disk : spec.disks()) {
            boolean isNew = !history.hasVmRun() || history.newDiskNames().contains(disk.name());
            if (disk.isUefiVariableStore()
                    && (spec.secureBoot2023()
                            || (isNew
                                    && disk.path()
                                            .equals(
                                                    Optional.of(
                                                            uefi.secureBootVariablesTemplate()
                                                                    .toString()))))) {
                UefiVariables.enrollCertificates(paths.diskFile(spec.name(), disk));
            }
        }
    }

    /**
     * Grows a running VM's disk files to their specified sizes. Processes that have the files open
     * still see the old sizes.
     */
    public void growDisks(VmSpec spec) throws IOException {
        creator.enlarge(spec.name(), mirroredDisks(spec));
        preallocate(spec.name(), mirroredDisks(spec));
    }

    /**
     * Prepares the file of a disk that a running VM gets.
     *
     * @return false if the file was there already, and may hold data
     */
    public boolean createAddedDisk(VmName vm, DiskSpec disk) throws IOException {
        boolean isNew =
                Files.notExists(paths.diskFile(vm, disk))
                        || markers.unusedDisks(vm).contains(disk.name());
        creator.createAddedDisks(vm, List.of(disk));
        creator.enlarge(vm, List.of(disk));
        preallocate(vm, List.of(disk));
        return isNew;
    }

    /**
     * Undoes {@link #createAddedDisk}. A file with data stays, because the guest may have used the
     * disk and ejected it while the node process was down.
     */
    public void deleteAddedDiskIfEmpty(VmName vm, DiskSpec disk) throws IOException {
        var file = paths.diskFile(vm, disk);
        if (Files.notExists(file) || SparseFile.dataChunks(file, 1024 * QemuImg.MIB).isEmpty()) {
            paths.changeMap(vm, disk).delete();
            Files.deleteIfExists(file);
        }
    }

    /**
     * Preallocates space where possible. A failure is only logged, because the VM can also start
     * and be mirrored with sparse files.
     */
    private void preallocate(VmName vm, List<DiskSpec> disks) {
        for (var disk : disks) {
            try {
                if (disk.preallocate()) {
                    paths.changeMap(vm, disk).keepSealDuring(() -> preallocate(vm, disk));
                }
            } catch (IOException | HypervisorException e) {
                log.warn("A disk of {} stays thin", vm, e);
            }
        }
    }

    private void preallocate(VmName vm, DiskSpec disk) throws IOException {
        DiskCopySpace.preallocateIfRequested(qemuImg, paths.diskFile(vm, disk), disk)
                .ifPresent(reason -> log.warn("A disk of {} stays thin. {}", vm, reason));
    }

    /**
     * Merges any overlays and returns the disk files of a stopped VM. The caller must ensure that
     * none of the VM's processes is running on this server.
     */
    public Map<DiskSpec, Path> prepareOfflineFiles(VmSpec spec, DiskHistory history)
            throws IOException {
        if (!spec.isMirrored()) {
            return Map.of();
        }
        var vm = spec.name();
        var files =
                mirroredDisks(spec).stream()
                        .collect(toMap(disk -> disk, disk -> paths.diskFile(vm, disk)));
        OpenCopy.supersede(paths.directory(vm));
        if (FormerVmDisks.inherits(history) && history.inheritance().isEmpty()) {
            formerVmDisks.claimDirectory(vm, history.predecessorEpoch().next(), history);
        }
        var marker = markers.readMarker(vm);
        if (!formerVmDisks.ownsDirectory(vm, history)
                || marker.filter(current -> current.kind() != Marker.Kind.UNMERGED_OVERLAY)
                        .isPresent()
                || !files.values().stream().allMatch(Files::exists)) {
            throw new HypervisorException(
                    "%s does not have a complete, up-to-date copy of every disk of '%s'. Newly added disks appear there at the next start. See: belay vm disks %2$s"
                            .formatted(paths.root(), vm),
                    true);
        }
        CopyAdmission.judge(paths, stamps, vm, mirroredDiskNames(spec), history).admitForReading();
        if (marker.isPresent()) {
            mergeAllOverlays(vm, marker.get());
        }
        return files;
    }

    /** Records that a guest may write to the VM's copies from now on. */
    public void markInUse(VmName vm) throws IOException {
        markers.clearResyncBase(vm);
        markers.clearUnusedDisks(vm);
        if (DiskCopyMarkers.isUnused(markers.readMarker(vm))) {
            markers.removeMarker(vm);
        }
    }

    /** Merges each disk's two overlay files into its copy. Safe to repeat after an interruption. */
    private void mergeAllOverlays(VmName vm, Marker marker) throws IOException {
        var remaining = new TreeSet<>(marker.disks());
        for (var disk : marker.disks()) {
            mergeOverlays(vm, disk, marker.epoch());
            remaining.remove(disk);
            markers.writeMarker(
                    vm, new Marker(marker.kind(), marker.epoch(), List.copyOf(remaining)));
        }
        markers.removeMarker(vm);
        paths.removeOverlays(vm);
    }

    private void mergeOverlays(VmName vm, String disk, Epoch epoch) throws IOException {
        var overlays =
                List.of(paths.activeOverlay(vm, disk, epoch), paths.hiddenOverlay(vm, disk, epoch));
        if (!Files.exists(paths.diskFile(vm, disk)) && overlays.stream().noneMatch(Files::exists)) {
            // An operator detached this disk from the VM and deleted its files. The callers have
            // already checked that all attached disks exist.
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
                                + paths.notReadyMarkerFile(vm)
                                + ".",
                        false);
            }
        }
        qemuImg.requireOverlayOf(disk, overlays.getFirst(), overlays.getLast(), "qcow2");
        qemuImg.requireOverlayOf(disk, overlays.getLast(), paths.diskFile(vm, disk), "raw");
        ChangeMap.of(paths.diskFile(vm, disk)).delete();
        for (var file : overlays) {
            qemuImg.commit(disk, file);
        }
        DurableFile.force(paths.diskFile(vm, disk), StandardOpenOption.WRITE);
    }

    // --- Receiving a sync ---

    /**
     * Prepares the copies to receive a sync. The copies are invalid from the primary's first write
     * (see {@link IntactDisks}) until {@link #markSynced} is called.
     *
     * <p>This method throws if the copies were already synced for this or a later epoch. Such
     * copies might hold the VM's latest data.
     *
     * @return the resync base, or empty if the copies are new or their base is unknown
     */
    Optional<Epoch> prepareForSync(
            VmSpec spec, Epoch epoch, DiskHistory history, boolean withOverlays)
            throws IOException {
        var vm = spec.name();
        var disks = mirroredDisks(spec);
        if (disks.isEmpty()) {
            return Optional.empty();
        }
        OpenCopy.supersede(paths.directory(vm));
        formerVmDisks.claimDirectory(vm, epoch, history);
        markers.recordFirstEpoch(vm, epoch);
        var syncedEpoch = markers.syncedEpoch(vm);
        if (syncedEpoch.filter(previous -> !epoch.isAfter(previous)).isPresent()) {
            throw new HypervisorException(
                    "The disks of %s on this server were already in sync at epoch %s, so the sync request for epoch %s is stale. Nothing was changed."
                            .formatted(vm, syncedEpoch.get(), epoch),
                    true);
        }
        // Determine the sizes first, so that an unreadable image leaves the existing copy usable.
        var sizes = new ArrayList<Long>();
        for (var disk : disks) {
            sizes.add(
                    spec.adopted()
                            .filter(_ -> disk.isUefiVariableStore())
                            .map(AdoptedDomain::flashBytes)
                            .orElseGet(() -> requiredCopySize(vm, disk)));
        }
        var names = mirroredDiskNames(spec);
        var admission = CopyAdmission.judgeTarget(paths, stamps, vm, names, history);

        boolean savesOverwritten =
                admission.clearForSync(
                        epoch, names, IntactDisks.holdsData(paths.directory(vm)), keptCopies);
        var baseEpoch =
                !admission.hasFindings()
                                && history.expectedCopy().disputed().isEmpty()
                                && allCopiesHaveSizes(vm, disks, sizes)
                        ? markers.resyncBaseEpoch(vm, Files.exists(paths.flushCounter(vm)))
                        : Optional.<Epoch>empty();
        mergeOverlaysOfDetachedDisks(vm, disks);
        IntactDisks.write(
                paths.directory(vm),
                epoch,
                new IntactDisks.Offer(
                        disksStayingIntact(vm, disks, sizes),
                        savesOverwritten,
                        history.expectedCopy().wasEqual()));
        markers.writeMarker(
                vm,
                new Marker(
                        Marker.Kind.SYNC_INCOMPLETE,
                        epoch,
                        disks.stream().map(DiskSpec::name).toList()));
        markers.clearResyncBase(vm);
        markers.clearUnusedDisks(vm);
        markers.clearRolledBack(vm);
        paths.removeOverlays(vm);
        for (var i = 0; i < disks.size(); i++) {
            var disk = disks.get(i);
            var copyFile = paths.diskFile(vm, disk);
            if (!hasSize(copyFile, sizes.get(i))) {
                if (Files.exists(copyFile) && Files.size(copyFile) > sizes.get(i)) {
                    log.warn(
                            "{} was larger than the VM specification allows and is being recreated. To grow a disk, use belay vm change",
                            copyFile);
                    Files.delete(copyFile);
                }
                ChangeMap.of(copyFile).delete();
                DiskCopySpace.setLength(copyFile, disk, sizes.get(i));
            }
            // Flush the existing data, which may be only in the page cache. The sync skips blocks
            // that already match, so it would not make them durable.
            DurableFile.force(copyFile, StandardOpenOption.WRITE);
            if (withOverlays) {
                createOverlays(vm, disk, epoch);
            }
        }
        DurableFile.force(paths.directory(vm));
        listener.onOpened(admission.open(names));
        admission.incident().ifPresent(listener::onIncident);
        var intactDisks = IntactDisks.in(paths.directory(vm));
        keptCopies.requireRoomToRebuild(
                vm, names.stream().filter(name -> !intactDisks.contains(name)).toList());
        preallocate(vm, disks);
        return baseEpoch;
    }

    /** Gives a mirror the empty overlays that it needs as a lockstep secondary. */
    public void createOverlays(VmSpec spec, Epoch epoch) throws IOException {
        discardOverlays(spec, epoch);
        for (var disk : mirroredDisks(spec)) {
            createOverlays(spec.name(), disk, epoch);
        }
        DurableFile.force(paths.directory(spec.name()));
    }

    private void createOverlays(VmName vm, DiskSpec disk, Epoch epoch) throws IOException {
        var hidden = paths.hiddenOverlay(vm, disk, epoch);
        qemuImg.createOverlay(disk, hidden, paths.diskFile(vm, disk), "raw");
        qemuImg.createOverlay(disk, paths.activeOverlay(vm, disk, epoch), hidden, "qcow2");
    }

    /** Returns the disks that are usable now, and still are once a sync has been prepared. */
    private List<String> disksStayingIntact(VmName vm, List<DiskSpec> disks, List<Long> sizes)
            throws IOException {
        boolean recreatesDisk =
                IntStream.range(0, disks.size())
                        .anyMatch(i ->
                                paths.diskFile(vm, disks.get(i)).toFile().length() > sizes.get(i));
        return recreatesDisk || Files.exists(paths.rollbackFile(vm))
                ? List.of()
                : IntactDisks.in(paths.directory(vm));
    }

    /**
     * Returns the size that the local copy must have to receive a sync. Avoids reading the disk's
     * source image where possible, because the image may have been deleted.
     */
    private long requiredCopySize(VmName vm, DiskSpec disk) {
        long specifiedBytes = disk.sizeMiB() * QemuImg.MIB;
        long localBytes = paths.diskFile(vm, disk).toFile().length();
        if (specifiedBytes > 0 && specifiedBytes == localBytes) {
            return specifiedBytes;
        }
        if (disk.path().map(Path::of).filter(image -> !Files.isReadable(image)).isEmpty()) {
            return qemuImg.sizeBytes(disk);
        }
        if (disk.isUefiVariableStore() && localBytes == 0) {
            return uefi.secureBootVariablesTemplate().toFile().length();
        }
        if (specifiedBytes == 0 && localBytes == 0) {
            throw new HypervisorException(
                    "The size of disk '%s' is unknown on this server because its image %s is missing. Restore the image, or stop the VM and replace 'image' with 'sizeMiB' in its file (belay vm disks shows the size)."
                            .formatted(disk.name(), disk.path().orElseThrow()),
                    true);
        }
        return specifiedBytes > 0 ? specifiedBytes : localBytes;
    }

    /**
     * Merges the overlays of detached disks, so that those disks are complete if they are ever
     * reattached.
     */
    private void mergeOverlaysOfDetachedDisks(VmName vm, List<DiskSpec> disks) throws IOException {
        var names = disks.stream().map(DiskSpec::name).toList();
        var marker = markers.readMarker(vm);
        if (marker.filter(current -> current.kind() == Marker.Kind.UNMERGED_OVERLAY).isPresent()) {
            for (var disk : marker.get().disks()) {
                if (!names.contains(disk)) {
                    mergeOverlays(vm, disk, marker.get().epoch());
                }
            }
        }
    }

    /** Records that the sync has finished, so each copy now holds its whole disk. Thread-safe. */
    public void markSynced(VmName vm, Epoch epoch) throws IOException {
        synchronized (lockFor(vm)) {
            if (markers.isMarked(vm, Marker.Kind.SYNC_INCOMPLETE, epoch)) {
                IntactDisks.delete(paths.directory(vm));
                markers.recordResyncBase(vm, epoch);
                markers.recordSyncedEpoch(vm, epoch);
                markers.removeMarker(vm);
            }
        }
    }

    private Object lockFor(VmName vm) {
        return locks.computeIfAbsent(vm, _ -> new Object());
    }

    public boolean isSyncing(VmName vm, Epoch epoch) throws IOException {
        return markers.isMarked(vm, Marker.Kind.SYNC_INCOMPLETE, epoch);
    }

    /**
     * Durably records that the latest writes to the given disks are in their overlays.
     *
     * @return all disks that are now marked, including unmerged disks from an earlier call
     */
    public List<String> markOverlaysUnmerged(VmName vm, Epoch epoch, List<String> disks)
            throws IOException {
        synchronized (lockFor(vm)) {
            var markedDisks = unmergedDisks(vm, epoch);
            var allDisks = new TreeSet<>(markedDisks);
            allDisks.addAll(disks);
            if (allDisks.size() > markedDisks.size()) {
                // Writing the marker also makes this deletion durable.
                Files.deleteIfExists(paths.resyncBaseFile(vm));
                markers.writeMarker(
                        vm, new Marker(Marker.Kind.UNMERGED_OVERLAY, epoch, List.copyOf(allDisks)));
            }
            return List.copyOf(allDisks);
        }
    }

    public boolean hasUnmergedOverlays(VmName vm, Epoch epoch) throws IOException {
        return !unmergedDisks(vm, epoch).isEmpty();
    }

    private List<String> unmergedDisks(VmName vm, Epoch epoch) throws IOException {
        return markers.readMarker(vm)
                .filter(current ->
                        current.kind() == Marker.Kind.UNMERGED_OVERLAY
                                && current.epoch().equals(epoch))
                .map(Marker::disks)
                .orElse(List.of());
    }

    /**
     * Records that the disk's overlays have been merged into its copy. Must be called before the
     * guest writes to the copy, or the next start would merge the stale overlays over those writes.
     */
    public void markMerged(VmName vm, Epoch epoch, DiskSpec disk) throws IOException {
        synchronized (lockFor(vm)) {
            var remaining = new TreeSet<>(unmergedDisks(vm, epoch));
            if (!remaining.remove(disk.name())) {
                return;
            }
            DurableFile.force(paths.diskFile(vm, disk), StandardOpenOption.WRITE);
            if (remaining.isEmpty()) {
                markers.removeMarker(vm);
            } else {
                markers.writeMarker(
                        vm,
                        new Marker(Marker.Kind.UNMERGED_OVERLAY, epoch, List.copyOf(remaining)));
            }
        }
    }

    // --- Cleanup ---

    /** Deletes this epoch's overlays, unless they hold writes that still have to be merged. */
    public void discardOverlays(VmSpec spec, Epoch epoch) throws IOException {
        if (!markers.isMarked(spec.name(), Marker.Kind.UNMERGED_OVERLAY, epoch)) {
            for (var disk : mirroredDisks(spec)) {
                Files.deleteIfExists(paths.activeOverlay(spec.name(), disk, epoch));
                Files.deleteIfExists(paths.hiddenOverlay(spec.name(), disk, epoch));
            }
        }
    }

    /**
     * Deletes the overlays of all VMs, except those that still have to be merged. Disk copies and
     * unknown files are kept. An error in one directory is only logged, because a leftover overlay
     * is harmless and must not fail the server's cleanup.
     */
    public void removeStaleOverlays() throws IOException {
        listVms().forEach(this::removeStaleOverlays);
    }

    /**
     * Seals the change maps that a crash has left open. Call this when no VM process is running.
     */
    public void sealChangeMaps() throws IOException {
        for (var vm : listVms()) {
            for (var disk : paths.diskNames(vm)) {
                ChangeMap.of(paths.diskFile(vm, disk)).sealAfterCrash();
            }
        }
    }

    /**
     * Runs a step that removes other links to the copies, such as an import's. That changes their
     * change times, which must not make them suspect.
     */
    public void keepSealsWhileUnlinking(Await.Step step) throws IOException {
        var wrapped = step;
        for (var vm : listVms()) {
            for (var disk : paths.diskNames(vm)) {
                var diskFile = paths.diskFile(vm, disk);
                if ((int) Files.getAttribute(diskFile, "unix:nlink") > 1) {
                    var inner = wrapped;
                    wrapped = () -> ChangeMap.of(diskFile).keepSealDuring(inner);
                }
            }
        }
        wrapped.run();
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
     * Marks all copies as outdated. Call this after the server itself was restored from a backup or
     * snapshot. Even a deleted VM's copies are marked, because another VM may have inherited those
     * disks after the backup was taken.
     */
    public void markAllRolledBack() throws IOException {
        for (var directory : paths.directories()) {
            if (paths.vmOf(directory).isPresent()) {
                DiskCopyMarkers.markRolledBack(directory);
            }
        }
    }

    /**
     * Moves the copies aside, because they belong to a previous cluster. Copies that no guest has
     * used may be deleted instead.
     */
    public void moveAllAside() throws IOException {
        for (var directory : paths.directories()) {
            var vm = paths.vmOf(directory);
            if (vm.isPresent()) {
                formerVmDisks.setAsideFromPreviousCluster(vm.get(), directory);
            }
        }
        stamps.counters().disable();
    }

    /**
     * Flushes the copies, so that only changed blocks need to be resynced after the next boot. Call
     * this during server shutdown, after all VM processes have exited.
     */
    public void flushAll() throws IOException {
        for (var vm : listVms()) {
            try {
                markers.recordFinalResyncBase(vm);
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
            if (markers.readMarker(vm)
                    .filter(current -> current.kind() == Marker.Kind.UNMERGED_OVERLAY)
                    .isEmpty()) {
                paths.removeOverlays(vm);
            }
        } catch (IOException e) {
            log.warn(
                    "Cannot scan {}: {}. Its contents are left untouched. The VM cannot start from this directory until its mark.json is readable; other VMs are not affected.",
                    paths.directory(vm),
                    e.getMessage());
        }
    }

    /** Returns whether the storage has free space and completes a test write within the timeout. */
    public boolean canWrite(Duration timeout) {
        return DiskStallDetector.canWrite(paths.root(), timeout);
    }

    /** Returns quickly, even if the file system hangs. */
    public FreeSpace freeSpace() {
        return FreeSpace.of(paths.root());
    }
}
