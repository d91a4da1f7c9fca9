package dev.belay.qemu.disk;

import static java.util.stream.Collectors.joining;

import dev.belay.input.CheckedJson;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.HostBoot;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads and durably writes the metadata files next to a VM's mirrored disk copies. The files record
 * whether the copies are complete, the VM's first epoch on this server, and the base from which an
 * incremental resync can start. Epochs number a VM's successive QEMU processes.
 */
final class DiskCopyMarkers {
    private static final List<String> IDENTITY_ATTRIBUTES = List.of("ino", "creationTime", "size");
    private static final List<String> CONTENT_ATTRIBUTES = List.of("ino", "ctime", "size");

    private final DiskCopyPaths paths;

    DiskCopyMarkers(DiskCopyPaths paths) {
        this.paths = paths;
    }

    /**
     * Records that some copies are unused, incomplete or missing writes from an overlay (see {@link
     * Kind}). The marker is written before the copies enter that state, and removed after they have
     * left it.
     *
     * @param disks the names of the affected disks
     */
    record Marker(Kind kind, Epoch epoch, List<String> disks) {
        enum Kind {
            /** The copies were created for a first start, and no guest has written to them. */
            UNUSED,
            /** The sync for this epoch is in progress or was interrupted. */
            @WireName("FILLING")
            SYNC_INCOMPLETE,
            /**
             * This server was the VM's lockstep secondary and took over from the primary. The
             * latest writes are in overlay files that have not been fully merged into the copies.
             */
            @WireName("OVERLAID")
            UNMERGED_OVERLAY
        }
    }

    Optional<Marker> readMarker(VmName vm) throws IOException {
        return readMarker(paths.directory(vm));
    }

    static Optional<Marker> readMarker(Path directory) throws IOException {
        return read(directory.resolve(DiskCopyPaths.NOT_READY_MARKER_FILE), Marker.class);
    }

    void writeMarker(VmName vm, Marker marker) throws IOException {
        writeMarker(paths.directory(vm), marker);
    }

    static void writeMarker(Path directory, Marker marker) throws IOException {
        DurableFile.write(
                directory.resolve(DiskCopyPaths.NOT_READY_MARKER_FILE),
                StoredJson.MAPPER.writeValueAsString(marker));
    }

    void removeMarker(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.notReadyMarkerFile(vm))) {
            DurableFile.force(paths.directory(vm));
        }
    }

    static boolean isUnused(Optional<Marker> marker) {
        return marker.filter(existing -> existing.kind() == Marker.Kind.UNUSED).isPresent();
    }

    boolean isMarked(VmName vm, Marker.Kind kind, Epoch epoch) throws IOException {
        return readMarker(vm)
                .filter(existing -> existing.kind() == kind && existing.epoch().equals(epoch))
                .isPresent();
    }

    /** Creates the VM's directory and records the VM's first epoch. An existing record is kept. */
    void recordFirstEpoch(VmName vm, Epoch epoch) throws IOException {
        Files.createDirectories(paths.directory(vm));
        if (!Files.exists(paths.firstEpochFile(vm))) {
            DurableFile.write(
                    paths.firstEpochFile(vm), StoredJson.MAPPER.writeValueAsString(epoch));
        }
    }

    /**
     * Erases the recorded epochs and records a new first epoch. This is needed when a VM inherits
     * another VM's disks, because epochs apply only within one VM.
     */
    static void resetFirstEpoch(Path directory, Epoch epoch) throws IOException {
        clearEpochs(directory);
        DurableFile.write(
                directory.resolve(DiskCopyPaths.FIRST_EPOCH_FILE),
                StoredJson.MAPPER.writeValueAsString(epoch));
    }

    static void clearEpochs(Path directory) throws IOException {
        for (var file : DiskCopyPaths.metadataFiles(directory)) {
            // Incomplete or outdated copies must stay marked as such.
            if (!Set.of(DiskCopyPaths.NOT_READY_MARKER_FILE, DiskCopyPaths.ROLLBACK_FILE)
                    .contains(file.getFileName().toString())) {
                Files.deleteIfExists(file);
            }
        }
        DurableFile.force(directory);
    }

    Optional<Epoch> firstEpoch(VmName vm) throws IOException {
        return firstEpoch(paths.directory(vm));
    }

    static Optional<Epoch> firstEpoch(Path directory) throws IOException {
        // In a staging directory, the file may be missing or still count in the previous owner's
        // epochs.
        var stagingEpoch = DiskCopyPaths.stagingEpoch(directory);
        return stagingEpoch.isPresent()
                ? stagingEpoch
                : read(directory.resolve(DiskCopyPaths.FIRST_EPOCH_FILE), Epoch.class);
    }

    Optional<Epoch> syncedEpoch(VmName vm) throws IOException {
        return read(paths.syncedEpochFile(vm), Epoch.class);
    }

    void recordSyncedEpoch(VmName vm, Epoch epoch) throws IOException {
        DurableFile.write(paths.syncedEpochFile(vm), StoredJson.MAPPER.writeValueAsString(epoch));
    }

    /**
     * Lists new disks that are known to be unused by the guest. Disks that are not listed may also
     * be unused.
     */
    private record UnusedDisks(List<String> disks) {}

    List<String> unusedDisks(VmName vm) throws IOException {
        return read(paths.unusedDisksFile(vm), UnusedDisks.class)
                .map(UnusedDisks::disks)
                .orElse(List.of());
    }

    void writeUnusedDisks(VmName vm, List<String> disks) throws IOException {
        DurableFile.write(
                paths.unusedDisksFile(vm),
                StoredJson.MAPPER.writeValueAsString(new UnusedDisks(disks)));
    }

    void clearUnusedDisks(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.unusedDisksFile(vm))) {
            DurableFile.force(paths.directory(vm));
        }
    }

    /**
     * The starting point of an incremental resync. Every write that was acknowledged before
     * replication stopped is either in the local copies, or tracked by the primary for resending.
     *
     * @param epoch the epoch of the mirror or secondary that received the writes
     * @param bootId this server's boot ID when the record was written; a reboot may lose unflushed
     *     data
     * @param contentFingerprints the files' fingerprints after a final flush; if they still match,
     *     a reboot lost nothing
     * @param identityFingerprints the files' inodes, creation times and sizes when the initial sync
     *     became durable
     */
    private record ResyncBase(
            Epoch epoch,
            @WireName("boot") String bootId,
            @WireName("synced") Map<String, String> contentFingerprints,
            @WireName("files") Map<String, String> identityFingerprints) {
        /** Accepts null maps, because files from earlier versions lack them. */
        private ResyncBase(
                Epoch epoch,
                String bootId,
                @Nullable Map<String, String> contentFingerprints,
                @Nullable Map<String, String> identityFingerprints) {
            this.epoch = epoch;
            this.bootId = bootId;
            this.contentFingerprints =
                    contentFingerprints == null ? Map.of() : Map.copyOf(contentFingerprints);
            this.identityFingerprints =
                    identityFingerprints == null ? Map.of() : Map.copyOf(identityFingerprints);
        }
    }

    void recordResyncBase(VmName vm, Epoch epoch) throws IOException {
        flush(vm);
        DurableFile.write(
                paths.resyncBaseFile(vm),
                StoredJson.MAPPER.writeValueAsString(
                        new ResyncBase(
                                epoch,
                                HostBoot.currentId(),
                                Map.of(),
                                fingerprints(vm, IDENTITY_ATTRIBUTES))));
    }

    private void flush(VmName vm) throws IOException {
        for (var disk : paths.diskNames(vm)) {
            DurableFile.force(paths.diskFile(vm, disk), StandardOpenOption.WRITE);
        }
    }

    /**
     * Flushes the copies and records their content fingerprints, so that {@link #resyncBaseEpoch}
     * stays valid after a reboot. Call this only when nothing writes to the copies anymore.
     */
    void recordFinalResyncBase(VmName vm) throws IOException {
        var baseEpoch = resyncBaseEpoch(vm, false);
        if (baseEpoch.isPresent()) {
            flush(vm);
            DurableFile.write(
                    paths.resyncBaseFile(vm),
                    StoredJson.MAPPER.writeValueAsString(
                            new ResyncBase(
                                    baseEpoch.get(),
                                    HostBoot.currentId(),
                                    fingerprints(vm, CONTENT_ATTRIBUTES),
                                    Map.of())));
        }
    }

    /**
     * Returns a fingerprint of each copy, by disk name. A changed fingerprint shows that the file
     * was modified or replaced.
     */
    private Map<String, String> fingerprints(VmName vm, List<String> attributes)
            throws IOException {
        var fingerprints = new HashMap<String, String>();
        for (var disk : paths.diskNames(vm)) {
            var values =
                    Files.readAttributes(
                            paths.diskFile(vm, disk), "unix:" + String.join(",", attributes));
            fingerprints.put(
                    disk,
                    attributes.stream()
                            .map(name -> String.valueOf(values.get(name)))
                            .collect(joining(" ")));
        }
        return fingerprints;
    }

    void clearResyncBase(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.resyncBaseFile(vm))) {
            DurableFile.force(paths.directory(vm));
        }
    }

    /**
     * Returns the epoch whose data the copies hold, or empty if the copies may have changed since
     * that epoch. Call this before the {@code SYNC_INCOMPLETE} marker is written.
     *
     * @param unflushedWritesTracked whether the primary can resend unflushed writes, which this
     *     server may have lost in a power failure
     */
    Optional<Epoch> resyncBaseEpoch(VmName vm, boolean unflushedWritesTracked) throws IOException {
        if (readMarker(vm).isPresent()) {
            return Optional.empty();
        }
        var bootId = HostBoot.currentId();
        var base = read(paths.resyncBaseFile(vm), ResyncBase.class);
        boolean isValid =
                base.isPresent()
                        && (base.get().bootId().equals(bootId)
                                || fingerprintsMatch(
                                        base.get().contentFingerprints(), vm, CONTENT_ATTRIBUTES)
                                || (unflushedWritesTracked
                                        && fingerprintsMatch(
                                                base.get().identityFingerprints(),
                                                vm,
                                                IDENTITY_ATTRIBUTES)));
        return base.filter(_ -> isValid).map(ResyncBase::epoch);
    }

    private boolean fingerprintsMatch(
            Map<String, String> recorded, VmName vm, List<String> attributes) throws IOException {
        return !recorded.isEmpty() && recorded.equals(fingerprints(vm, attributes));
    }

    /**
     * Records that this server was restored from a backup or snapshot. The server's disk copies may
     * be complete, but they are older than the cluster assumes.
     */
    static void markRolledBack(Path directory) throws IOException {
        DurableFile.write(directory.resolve(DiskCopyPaths.ROLLBACK_FILE), "");
        for (var disk : DiskCopyPaths.diskNames(directory)) {
            ChangeMap.of(DiskCopyPaths.diskFile(directory, disk)).delete();
        }
        if (Files.deleteIfExists(directory.resolve(DiskCopyPaths.RESYNC_BASE_FILE))) {
            DurableFile.force(directory);
        }
    }

    /**
     * Undoes {@link #markRolledBack}. The caller must write the {@code SYNC_INCOMPLETE} marker
     * first, so that the outdated copies never appear usable.
     */
    void clearRolledBack(VmName vm) throws IOException {
        Files.deleteIfExists(paths.rollbackFile(vm));
    }

    private static <T> Optional<T> read(Path file, Class<T> type) throws IOException {
        return Files.exists(file)
                ? Optional.of(
                        CheckedJson.read(() -> StoredJson.MAPPER.readValue(file.toFile(), type)))
                : Optional.empty();
    }
}
