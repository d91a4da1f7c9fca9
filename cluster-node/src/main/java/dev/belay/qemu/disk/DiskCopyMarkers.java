package dev.belay.qemu.disk;

import dev.belay.model.WireName;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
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
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What is noted beside a VM's legs, durably: when a leg alone is not the disk, since when the VM
 * has something here, and whose bytes the legs still hold.
 */
final class DiskCopyMarkers {
    private static final List<String> IDENTITY_ATTRIBUTES = List.of("ino", "creationTime", "size");
    private static final List<String> CONTENT_ATTRIBUTES = List.of("ino", "ctime", "size");

    private final DiskCopyPaths paths;

    DiskCopyMarkers(DiskCopyPaths paths) {
        this.paths = paths;
    }

    /**
     * Why a leg is not the whole disk. Kept in a file from before it becomes true until after it
     * has ceased to be.
     *
     * @param disks names of those of which it is true
     */
    record Marker(Kind kind, Epoch epoch, List<String> disks) {
        enum Kind {
            /** No guest has written to them: they were made for a first start. */
            UNUSED,
            /** The secondary of this epoch is being filled, or died before it was in lockstep. */
            FILLING,
            /** A secondary took over: its overlays, written back bit by bit, are above the leg. */
            OVERLAID
        }
    }

    Optional<Marker> readMarker(VmName vm) throws IOException {
        return readMarker(paths.directory(vm));
    }

    /** Reads the mark in a folder that may have been set aside. */
    static Optional<Marker> readMarker(Path directory) throws IOException {
        return read(directory.resolve(DiskCopyPaths.MARKER_FILE), Marker.class);
    }

    void writeMarker(VmName vm, Marker marker) throws IOException {
        DurableFile.write(paths.markerFile(vm), StoredJson.MAPPER.writeValueAsString(marker));
    }

    void removeMarker(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.markerFile(vm))) {
            DurableFile.force(paths.directory(vm));
        }
    }

    static boolean isUnused(Optional<Marker> marker) {
        return marker.filter(existingMarker -> existingMarker.kind() == Marker.Kind.UNUSED).isPresent();
    }

    boolean isMarked(VmName vm, Marker.Kind kind, Epoch epoch) throws IOException {
        return readMarker(vm).filter(existingMarker -> existingMarker.kind() == kind && existingMarker.epoch().equals(epoch)).isPresent();
    }

    /** The VM has something here from this epoch on. */
    void recordFirstEpoch(VmName vm, Epoch epoch) throws IOException {
        Files.createDirectories(paths.directory(vm));
        if (!Files.exists(paths.firstEpochFile(vm))) {
            DurableFile.write(paths.firstEpochFile(vm), StoredJson.MAPPER.writeValueAsString(epoch));
        }
    }

    /** Disks of a VM of another name: what was noted in its epochs means nothing any more. */
    static void resetFirstEpoch(Path directory, Epoch epoch) throws IOException {
        clearEpochs(directory);
        DurableFile.write(
                directory.resolve(DiskCopyPaths.FIRST_EPOCH_FILE), StoredJson.MAPPER.writeValueAsString(epoch));
    }

    static void clearEpochs(Path directory) throws IOException {
        for (var file : DiskCopyPaths.metadataFiles(directory)) {
            // Why a leg is not the whole disk, or not the newest, stays true.
            if (!Set.of(DiskCopyPaths.MARKER_FILE, DiskCopyPaths.ROLLBACK_FILE).contains(file.getFileName().toString())) {
                Files.deleteIfExists(file);
            }
        }
        DurableFile.force(directory);
    }

    Optional<Epoch> firstEpoch(VmName vm) throws IOException {
        return firstEpoch(paths.directory(vm));
    }

    /** Reads since when a folder has been there, which may have been set aside. */
    static Optional<Epoch> firstEpoch(Path directory) throws IOException {
        return read(directory.resolve(DiskCopyPaths.FIRST_EPOCH_FILE), Epoch.class);
    }

    Optional<Epoch> syncedEpoch(VmName vm) throws IOException {
        return read(paths.syncedEpochFile(vm), Epoch.class);
    }

    void recordSyncedEpoch(VmName vm, Epoch epoch) throws IOException {
        DurableFile.write(paths.syncedEpochFile(vm), StoredJson.MAPPER.writeValueAsString(epoch));
    }

    /** Disks that a start made and no guest has used; more such may be there. */
    private record UnusedDisks(List<String> disks) {}

    List<String> unusedDisks(VmName vm) throws IOException {
        return read(paths.unusedDisksFile(vm), UnusedDisks.class).map(UnusedDisks::disks).orElse(List.of());
    }

    void writeUnusedDisks(VmName vm, List<String> disks) throws IOException {
        DurableFile.write(
                paths.unusedDisksFile(vm), StoredJson.MAPPER.writeValueAsString(new UnusedDisks(disks)));
    }

    void clearUnusedDisks(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.unusedDisksFile(vm))) {
            DurableFile.force(paths.directory(vm));
        }
    }

    /**
     * What a whole leg held when its secondary or mirror ended: all that was acknowledged till
     * then, but for what its primary noted.
     *
     * @param bootId of this server, in which it was written: after another one some of it may be lost
     * @param contentFingerprints unless its files are these, as they were when all of it had reached the disk
     * @param identityFingerprints their inodes and sizes when the initial sync was durable
     */
    private record ResyncBase(
            Epoch epoch, @WireName("boot") String bootId, @WireName("synced") Map<String, String> contentFingerprints, @WireName("files") Map<String, String> identityFingerprints) {
        /** The maps may be null in what an earlier version wrote. */
        private ResyncBase(
                Epoch epoch,
                String bootId,
                @Nullable Map<String, String> contentFingerprints,
                @Nullable Map<String, String> identityFingerprints) {
            this.epoch = epoch;
            this.bootId = bootId;
            this.contentFingerprints = contentFingerprints == null ? Map.of() : Map.copyOf(contentFingerprints);
            this.identityFingerprints = identityFingerprints == null ? Map.of() : Map.copyOf(identityFingerprints);
        }
    }

    void recordBase(VmName vm, Epoch epoch) throws IOException {
        flush(vm);
        DurableFile.write(
                paths.baseFile(vm),
                StoredJson.MAPPER.writeValueAsString(
                        new ResyncBase(epoch, HostBoot.currentId(), Map.of(), fingerprints(vm, IDENTITY_ATTRIBUTES))));
    }

    private void flush(VmName vm) throws IOException {
        for (var disk : paths.diskNames(vm)) {
            DurableFile.force(paths.copyFile(vm, disk), StandardOpenOption.WRITE);
        }
    }

    /** Has {@link #baseEpoch} outlive this boot. Only when nothing here writes to the legs any more. */
    void flushAndRecordBase(VmName vm) throws IOException {
        var base = baseEpoch(vm, false);
        if (base.isPresent()) {
            flush(vm);
            DurableFile.write(
                    paths.baseFile(vm),
                    StoredJson.MAPPER.writeValueAsString(
                            new ResyncBase(
                                    base.get(),
                                    HostBoot.currentId(),
                                    fingerprints(vm, CONTENT_ATTRIBUTES),
                                    Map.of())));
        }
    }

    /** Whoever writes to a file changes its own, and whoever puts another in its place. */
    private Map<String, String> fingerprints(VmName vm, List<String> attributes) throws IOException {
        var fingerprints = new HashMap<String, String>();
        for (var disk : paths.diskNames(vm)) {
            var values =
                    Files.readAttributes(
                            paths.copyFile(vm, disk), "unix:" + String.join(",", attributes));
            fingerprints.put(
                    disk,
                    attributes.stream()
                            .map(name -> String.valueOf(values.get(name)))
                            .collect(Collectors.joining(" ")));
        }
        return fingerprints;
    }

    void clearBase(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.baseFile(vm))) {
            DurableFile.force(paths.directory(vm));
        }
    }

    /**
     * Whose bytes the legs hold, if nobody wrote to them since. Before one is marked as half a
     * copy.
     *
     * @param unflushedWritesTracked whether the primary knows what a power cut here may have dropped
     */
    Optional<Epoch> baseEpoch(VmName vm, boolean unflushedWritesTracked) throws IOException {
        if (readMarker(vm).isPresent()) {
            return Optional.empty();
        }
        var bootId = HostBoot.currentId();
        var base = read(paths.baseFile(vm), ResyncBase.class);
        boolean isValid =
                base.isPresent()
                        && (base.get().bootId().equals(bootId)
                                || fingerprintsMatch(base.get().contentFingerprints(), vm, CONTENT_ATTRIBUTES)
                                || (unflushedWritesTracked
                                        && fingerprintsMatch(base.get().identityFingerprints(), vm, IDENTITY_ATTRIBUTES)));
        return base.filter(_ -> isValid).map(ResyncBase::epoch);
    }

    private boolean fingerprintsMatch(Map<String, String> recorded, VmName vm, List<String> attributes)
            throws IOException {
        return !recorded.isEmpty() && recorded.equals(fingerprints(vm, attributes));
    }

    /** These legs are older than the journal knows, also where they are whole. */
    static void markRolledBack(Path directory) throws IOException {
        DurableFile.write(directory.resolve(DiskCopyPaths.ROLLBACK_FILE), "");
        if (Files.deleteIfExists(directory.resolve(DiskCopyPaths.BASE_FILE))) {
            DurableFile.force(directory);
        }
    }

    /** They are marked as half a copy now, and will be filled from a newer one. */
    void clearRolledBack(VmName vm) throws IOException {
        Files.deleteIfExists(paths.rollbackFile(vm));
    }

    private static <T> Optional<T> read(Path file, Class<T> type) throws IOException {
        return Files.exists(file)
                ? Optional.of(StoredJson.MAPPER.readValue(file.toFile(), type))
                : Optional.empty();
    }
}
