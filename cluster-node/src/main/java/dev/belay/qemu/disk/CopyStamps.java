package dev.belay.qemu.disk;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.decision.replica.CopyStamp;
import dev.belay.decision.replica.CopyStamp.FileIdentity;
import dev.belay.input.CheckedJson;
import dev.belay.input.CheckedJson.InvalidJsonException;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and writes the {@link CopyStamp}s of this server's disk copies, and gathers the evidence
 * for {@link CopyJudge}. All methods block.
 */
final class CopyStamps {
    private static final Logger log = LoggerFactory.getLogger(CopyStamps.class);

    private final CopyCounters counters;

    CopyStamps(QemuSettings settings) {
        counters = new CopyCounters(settings);
    }

    CopyCounters counters() {
        return counters;
    }

    /** Returns whether the copy gets stamps, and the cluster log accepts reports about it. */
    boolean isTracked(Path directory) {
        return counters.isEnabled() || Files.exists(file(directory));
    }

    /** A stamp that cannot be parsed counts as lost. */
    static Optional<CopyStamp> read(Path directory) throws IOException {
        try {
            return Optional.ofNullable(
                    CheckedJson.read(() ->
                            StoredJson.MAPPER.readValue(
                                    Files.readAllBytes(file(directory)), CopyStamp.class)));
        } catch (NoSuchFileException | InvalidJsonException _) {
            return Optional.empty();
        }
    }

    /**
     * Returns whether the stamp is now durable. A VM can run without a new one, for example on a
     * full disk, because its counter is then not expected either.
     */
    boolean tryWrite(Path directory, CopyStamp stamp) {
        // A deleted or unmounted directory must not come back.
        if (!isTracked(directory) || !Files.isDirectory(directory)) {
            return false;
        }
        try {
            DurableFile.write(file(directory), StoredJson.MAPPER.writeValueAsString(stamp));
            return true;
        } catch (IOException e) {
            log.warn("Could not stamp {}: {}", directory, e.toString());
            return false;
        }
    }

    /** Keeps a disk that was removed on purpose from counting as missing. */
    void forget(Path directory, String disk) throws IOException {
        var stamp = read(directory);
        if (stamp.isPresent()) {
            var disks = new HashMap<>(stamp.get().disks());
            disks.remove(disk);
            boolean _ = tryWrite(directory, stamp.get().withDisks(disks));
        }
    }

    /** Changes nothing, so it must come before whatever does (safety rule 46). */
    CopyJudge.Evidence evidence(Path directory, VmName vm, List<String> disks, DiskHistory history)
            throws IOException {
        // Read in the opposite order of writing, or a copy that is being stamped would look older.
        long expectedCounter = counters.expected(vm, history);
        var stamp = read(directory);
        var evidence = new ArrayList<CopyJudge.Disk>();
        for (var disk : disks) {
            var diskFile = DiskCopyPaths.diskFile(directory, disk);
            var found = identify(diskFile);
            evidence.add(
                    new CopyJudge.Disk(
                            disk,
                            found,
                            lastKnown(directory, stamp, disk),
                            found.isPresent()
                                    && ChangeMapSeal.wasDiskEdited(ChangeMap.of(diskFile))));
        }
        return new CopyJudge.Evidence(
                stamp,
                expectedCounter,
                Files.exists(directory.resolve(DiskCopyPaths.ROLLBACK_FILE)),
                evidence);
    }

    /** Belay 0.4.0 wrote no stamps, but its change maps also describe their files. */
    static Optional<FileIdentity> lastKnown(
            Path directory, Optional<CopyStamp> stamp, String disk) {
        return stamp.isPresent()
                ? Optional.ofNullable(stamp.get().disks().get(disk))
                : ChangeMap.of(DiskCopyPaths.diskFile(directory, disk))
                        .describedDisk()
                        .map(known -> new FileIdentity(known.inode(), known.size()));
    }

    /** Returns empty only if the file is known to be missing. */
    static Optional<FileIdentity> identify(Path diskFile) throws IOException {
        try {
            var attributes = Files.readAttributes(diskFile, "unix:ino,size");
            return Optional.of(
                    new FileIdentity(
                            (long) Objects.requireNonNull(attributes.get("ino")),
                            (long) Objects.requireNonNull(attributes.get("size"))));
        } catch (NoSuchFileException _) {
            return Optional.empty();
        }
    }

    /** Returns the stamp with these disks as they are now. Detached disks keep their entries. */
    static CopyStamp withCurrentFiles(CopyStamp stamp, Path directory, List<String> disks)
            throws IOException {
        var files = new HashMap<>(stamp.disks());
        for (var disk : disks) {
            files.remove(disk);
            identify(DiskCopyPaths.diskFile(directory, disk))
                    .ifPresent(identity -> files.put(disk, identity));
        }
        return stamp.withDisks(files);
    }

    private static Path file(Path directory) {
        return directory.resolve(DiskCopyPaths.STAMP_FILE);
    }
}
