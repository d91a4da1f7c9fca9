package dev.belay.qemu.site;

import dev.belay.decision.Replication;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Await;
import dev.belay.os.Directories;
import dev.belay.os.DurableFile;
import dev.belay.os.SparseFile;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.isolated.SavedDisks;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The standbys' files on this server. This class is thread-safe, and most methods block. */
public final class Standbys {
    private static final Logger log = LoggerFactory.getLogger(Standbys.class);

    /** Names the cluster that may delete the directory. */
    private static final String OWNER = "owner";

    private static final String GENERATION = "generation";

    private final QemuSettings settings;
    private final Path root;
    private final StoppedDisks stoppedDisks;
    private final Map<String, StandbyFiles> filesById = new ConcurrentHashMap<>();
    private final Map<String, StandbyStatus> statusById = new ConcurrentHashMap<>();
    private final Map<String, Set<Runnable>> testEndersById = new ConcurrentHashMap<>();

    /** Returns the complete files of a stopped VM, or throws. */
    public interface StoppedDisks {
        Map<DiskSpec, Path> filesOf(BackupJob.OfflineDisks disks) throws IOException;
    }

    public Standbys(QemuSettings settings, StoppedDisks stoppedDisks) {
        this.settings = settings;
        this.stoppedDisks = stoppedDisks;
        root = settings.disksDir().toAbsolutePath().resolve("standbys");
    }

    public StandbyFiles filesOf(String id) {
        return filesById.computeIfAbsent(id, _ -> new StandbyFiles(root.resolve(id)));
    }

    /**
     * Creates the directory if it is missing, or is that of a deleted standby. Only root may read a
     * guest's disks and settings.
     */
    public StandbyFiles create(Replication own, String cluster) throws IOException {
        var directory = filesOf(own.id()).directory();
        if (isOwnedBy(cluster, directory) && isOlderThan(own, directory)) {
            endTests(own.id());
            delete(directory);
        }
        if (!Files.exists(directory.resolve(OWNER))) {
            Files.createDirectories(
                    directory,
                    PosixFilePermissions.asFileAttribute(
                            PosixFilePermissions.fromString("rwx------")));
            DurableFile.write(directory.resolve(GENERATION), Long.toString(own.generation()));
            DurableFile.write(directory.resolve(OWNER), cluster);
        }
        return filesOf(own.id());
    }

    private static boolean isOwnedBy(String cluster, Path directory) throws IOException {
        return Files.exists(directory.resolve(OWNER))
                && Files.readString(directory.resolve(OWNER)).equals(cluster);
    }

    /** A directory whose generation cannot be read is kept. */
    private static boolean isOlderThan(Replication own, Path directory) {
        try {
            return Long.parseLong(Files.readString(directory.resolve(GENERATION)))
                    < own.generation();
        } catch (IOException | NumberFormatException _) {
            return false;
        }
    }

    /** Does not block. */
    public List<StandbyStatus> statuses() {
        return List.copyOf(statusById.values());
    }

    public void publish(StandbyStatus status) {
        statusById.put(status.id(), status);
    }

    public void forget(String id) {
        statusById.remove(id);
        endTests(id);
    }

    /**
     * Turns this server's copy of a VM's disks into the standby, so that only differences travel.
     *
     * @param point present if the new owner has started from exactly this data. The files are then
     *     moved. Otherwise they hold writes that the other site lacks, and are kept.
     */
    public void seed(StandbyFiles files, BackupJob.OfflineDisks disks, Optional<Point> point)
            throws IOException {
        var described = new ArrayList<TransferRequest.Disk>();
        for (var disk : stoppedDisks.filesOf(disks).entrySet()) {
            var target = files.diskFile(disk.getKey().name());
            described.add(
                    new TransferRequest.Disk(
                            disk.getKey().name(), Files.size(disk.getValue()), List.of()));
            Files.deleteIfExists(target);
            if (point.isPresent()) {
                DurableFile.force(disk.getValue());
                StandbyFiles.move(disk.getValue(), target);
            } else {
                copy(disk.getValue(), files, disk.getKey().name());
            }
        }
        if (point.isPresent()) {
            var taken = point.get();
            files.commit(
                    new Point(
                            taken.takenAt(),
                            taken.attempt(),
                            taken.shouldRun(),
                            taken.spec(),
                            described));
        }
    }

    private static void copy(Path file, StandbyFiles files, String disk) throws IOException {
        try (var from = new RandomAccessFile(file.toFile(), "r");
                var to = new DiskLayer(files.directory(), disk, false)) {
            try {
                SparseFile.cloneRange(file, 0, files.diskFile(disk), 0, 0);
                to.flush();
                return;
            } catch (IOException e) {
                log.debug("{} is copied instead of cloned", file, e);
            }
            var pieces = SparseFile.dataChunks(file, Pieces.PIECE_BYTES);
            Transfer.requireSpace(
                    files.directory().toFile().getUsableSpace(),
                    (long) pieces.cardinality() * Pieces.PIECE_BYTES);
            for (int piece = pieces.nextSetBit(0);
                    piece >= 0;
                    piece = pieces.nextSetBit(piece + 1)) {
                var content = new byte[Pieces.PIECE_BYTES];
                from.seek(Pieces.offsetOf(piece));
                from.readFully(
                        content,
                        0,
                        (int) Math.min(content.length, from.length() - Pieces.offsetOf(piece)));
                to.write(piece, Pieces.ALL_BLOCKS & ~Pieces.zeroBlocks(content), content);
            }
            to.flush();
        }
    }

    /** Returns where this attempt at a takeover puts the files. */
    public StandbyFiles takenOverFiles(Replication own) {
        return new StandbyFiles(importRoot().resolve(prefixOf(own) + own.takeover().attempt()));
    }

    private static String prefixOf(Replication own) {
        return "%s%s-%s-".formatted(Replication.TAKEN_OVER_PREFIX, own.id(), own.term());
    }

    private Path importRoot() {
        return ImportedDisks.of(settings).root().toAbsolutePath();
    }

    /** Ends any test, and moves the files to where the VM's first start finds them. */
    public void handOver(Replication own) throws IOException {
        var files = filesOf(own.id());
        if (!Files.exists(takenOverFiles(own).directory())) {
            var _ =
                    Await.until(
                            settings.timeout(),
                            50,
                            () -> {
                                endTests(own.id());
                                return !files.isHeld();
                            });
            files.moveTo(takenOverFiles(own).directory());
        }
    }

    /**
     * Returns whether an attempt that is over has left the files where {@link #handOver} put them.
     */
    public boolean hasAbandonedFiles(Replication own) throws IOException {
        return abandonedDirectory(own).isPresent();
    }

    /** Call this only with a state that the VM's entity has confirmed, in which it is a standby. */
    public void takeBack(Replication own) throws IOException {
        var abandoned = abandonedDirectory(own);
        if (abandoned.isPresent()) {
            Directories.delete(filesOf(own.id()).directory());
            StandbyFiles.move(abandoned.get(), filesOf(own.id()).directory());
        }
    }

    private Optional<Path> abandonedDirectory(Replication own) throws IOException {
        return list(importRoot(), prefixOf(own)).stream()
                .filter(directory ->
                        own.role() != Replication.Role.TAKING_OVER
                                || !directory.equals(takenOverFiles(own).directory()))
                .findFirst();
    }

    /** Returns whether the directory has the files of this standby, in its term. */
    public static boolean belongsTo(Path directory, Replication own) {
        var name = String.valueOf(directory.getFileName());
        return (name.equals(own.id()) || name.startsWith(prefixOf(own)))
                && !isOlderThan(own, directory);
    }

    /** Those of an earlier cluster are left out, because they may be all that is left of a VM. */
    public List<Path> directoriesOf(String cluster) throws IOException {
        var directories = new ArrayList<Path>();
        for (var directory :
                Stream.concat(
                                list(root, "").stream(),
                                list(importRoot(), Replication.TAKEN_OVER_PREFIX).stream())
                        .toList()) {
            if (isOwnedBy(cluster, directory)) {
                directories.add(directory);
            }
        }
        return directories;
    }

    public void delete(Path directory) throws IOException {
        new DiskCopyFiles(settings)
                .keepSealsWhileUnlinking(() -> {
                    // Without a point, nothing takes the rest for a whole standby.
                    for (var entry : list(directory, "")) {
                        if (!entry.endsWith(OWNER)
                                && !entry.endsWith(GENERATION)
                                && !entry.toString().endsWith(".raw")) {
                            Directories.delete(entry);
                        }
                    }
                    Directories.delete(directory);
                });
    }

    private static List<Path> list(Path directory, String prefix) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (var entries = Files.list(directory)) {
            return entries.filter(entry -> String.valueOf(entry.getFileName()).startsWith(prefix))
                    .toList();
        }
    }

    /** Keeps the newest point for an isolated boot, which {@code end} kills if it has to go. */
    public SavedDisks hold(String id, Runnable end) throws IOException {
        var files = filesOf(id);
        var point = files.hold();
        var enders = testEndersById.computeIfAbsent(id, _ -> ConcurrentHashMap.newKeySet());
        enders.add(end);
        return new SavedDisks() {
            @Override
            public Image open(String disk) throws IOException {
                var saved =
                        point.disk(disk)
                                .orElseThrow(() ->
                                        new IOException(
                                                "The VM's disks have just changed. Try again"));
                var file = files.diskFile(disk);
                return new Image(file.toString(), "raw", saved.bytes(), List.of(file), () -> {});
            }

            @Override
            public void close() {
                enders.remove(end);
                files.release();
            }
        };
    }

    private void endTests(String id) {
        testEndersById.getOrDefault(id, Set.of()).forEach(Runnable::run);
    }
}
