package dev.belay.qemu.disk;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.replica.CopyJudge;
import dev.belay.decision.replica.CopyJudge.Finding;
import dev.belay.decision.replica.CopyStamp;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.ProcessFiles;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This server's copy of a VM's disks while a replica has it open. It keeps the stamp current, and
 * notices if the files are deleted, replaced or shortened (safety rule 46).
 *
 * <p>All methods block, and are thread-safe.
 */
public final class OpenCopy {
    private static final Logger log = LoggerFactory.getLogger(OpenCopy.class);

    /** The copy that may stamp each directory. An earlier one may still be waiting for the disk. */
    private static final Map<Path, OpenCopy> CURRENT = new ConcurrentHashMap<>();

    /** Matches no file, so that the one at the path counts as a replacement. */
    private static final CopyStamp.FileIdentity UNKNOWN_FILE = new CopyStamp.FileIdentity(-1, 1);

    private final CopyStamps stamps;
    private final Path directory;
    private final VmName vm;

    private final Optional<Epoch> firstEpoch;
    private final ReentrantLock lock = new ReentrantLock();

    private volatile long storedCounter;

    /** The fields below change only under the lock. */
    private volatile CopyStamp stamp;

    private volatile List<String> disks;

    /** The last stamp that is known to be durable. */
    private CopyStamp durable = CopyStamp.NONE;

    private long lastWriteMillis;
    private boolean isSuperseded;
    private volatile boolean isClosed;

    private OpenCopy(
            CopyStamps stamps, Path directory, VmName vm, List<String> disks, CopyStamp stamp)
            throws IOException {
        this.stamps = stamps;
        this.directory = directory;
        this.vm = vm;
        this.disks = disks;
        this.stamp = stamp;
        this.firstEpoch = DiskCopyMarkers.firstEpoch(directory);
        CURRENT.put(directory, this);
    }

    static OpenCopy open(
            CopyStamps stamps, Path directory, VmName vm, List<String> disks, CopyStamp stamp)
            throws IOException {
        var copy = new OpenCopy(stamps, directory, vm, disks, stamp);
        for (var map : copy.missingMaps()) {
            ChangeMapSeal.delete(map);
        }
        copy.write(stamp);
        return copy;
    }

    /** Takes over the copy of a replica that an earlier node process started. */
    public static OpenCopy reattach(QemuSettings settings, VmSpec spec) throws IOException {
        var stamps = new CopyStamps(settings);
        var directory = new DiskCopyPaths(settings).directory(spec.name());
        var disks = DiskCopyFiles.mirroredDiskNames(spec);
        var found = CopyStamps.read(directory);
        var stamp = CopyStamps.withCurrentFiles(found.orElse(CopyStamp.NONE), directory, disks);
        var files = new HashMap<>(stamp.disks());
        var firstEpoch = DiskCopyMarkers.firstEpoch(directory);
        boolean hasLostStamp =
                found.isEmpty()
                        && stamps.counters()
                                        .highest(
                                                spec.name(),
                                                epoch -> firstEpoch.orElse(epoch).equals(epoch))
                                > 0;
        for (var disk : disks) {
            CopyStamps.lastKnown(directory, found, disk)
                    .or(() -> Optional.of(UNKNOWN_FILE).filter(_ -> hasLostStamp))
                    .ifPresent(known -> files.put(disk, known));
        }
        long counter =
                Math.max(
                        Math.max(1, stamp.counter()),
                        stamps.counters()
                                .highest(
                                        spec.name(),
                                        epoch -> firstEpoch.equals(Optional.of(epoch))));
        var copy =
                new OpenCopy(
                        stamps,
                        directory,
                        spec.name(),
                        disks,
                        stamp.withDisks(files).withCounter(counter));
        if (found.isPresent()) {
            copy.durable = found.get().withCounter(counter);
        }
        if (copy.openDisks().stream().anyMatch(OpenCopy::isUnlinked)) {
            // The stamp also calls an unlinked copy damaged, but its open files are still good.
            if (stamp.isOnlyUnlinked()) {
                copy.stamp = copy.stamp.withDamage(Optional.empty());
            }
            if (hasLostStamp || found.filter(older -> older.counter() < counter).isPresent()) {
                copy.markSuspect("what was known about it was lost with its stamp");
            }
        }
        return copy;
    }

    private static boolean isUnlinked(CopyJudge.Disk disk) {
        return CopyJudge.judgeOpen(CopyStamp.NONE, Optional.empty(), List.of(disk)).verdict()
                == CopyVerdict.UNLINKED;
    }

    /**
     * Returns whether the disk's path is known to lead to the open file. The files beside it cannot
     * tell, because they may have been replaced too.
     */
    static boolean isInPlace(Path directory, String disk) {
        var copy = CURRENT.get(directory);
        var open = copy == null ? null : copy.stamp.disks().get(disk);
        try {
            return open != null
                    && CopyStamps.identify(DiskCopyPaths.diskFile(directory, disk))
                            .filter(found -> found.inode() == open.inode())
                            .isPresent();
        } catch (IOException _) {
            return false;
        }
    }

    static boolean isOpen(Path directory) {
        var copy = CURRENT.get(directory);
        return copy != null && !copy.isClosed;
    }

    /** Waits until no earlier replica can stamp the directory anymore. */
    static void supersede(Path directory) {
        var previous = CURRENT.get(directory);
        if (previous != null) {
            previous.lock.lock();
            try {
                previous.isSuperseded = true;
                CURRENT.remove(directory, previous);
            } finally {
                previous.lock.unlock();
            }
        }
    }

    /** Returns whether the process has a disk's file open, but no longer at the disk's path. */
    public boolean isDetachedFrom(long pid) {
        try {
            var openFiles = ProcessFiles.of(pid);
            for (var disk : disks) {
                if (openFiles.hasOnlyNamesakeOf(DiskCopyPaths.diskFile(directory, disk))) {
                    return true;
                }
            }
        } catch (IOException e) {
            // An exited process, a missing file and a failed disk are all detected elsewhere.
            log.debug("Could not compare the open files with {}: {}", directory, e.toString());
        }
        return false;
    }

    /** Returns whether the cluster log accepts reports about this copy. */
    public boolean isTracked() {
        return stamps.isTracked(directory);
    }

    /**
     * Judges the files, and stamps any change.
     *
     * @return empty if a later replica has the copy now
     */
    public Optional<CopyCheck> check() throws IOException {
        return update(UnaryOperator.identity());
    }

    /** Like {@link #check}, but raises the counter if the disks were written since it last did. */
    public Optional<CopyCheck> advanceIfWritten() throws IOException {
        return update(current -> {
            long latest =
                    disks.stream()
                            .mapToLong(disk ->
                                    DiskCopyPaths.diskFile(directory, disk).toFile().lastModified())
                            .sum();
            boolean wasWritten = latest != lastWriteMillis;
            lastWriteMillis = latest;
            return wasWritten ? current.withCounter(current.counter() + 1) : current;
        });
    }

    /** Follows the addition of a disk, whose file must exist, or the undoing of that. */
    public void setDisks(VmSpec spec) throws IOException {
        lock.lock();
        try {
            var names = DiskCopyFiles.mirroredDiskNames(spec);
            var files = new HashMap<>(stamp.disks());
            disks.stream().filter(disk -> !names.contains(disk)).forEach(files::remove);
            stamp =
                    CopyStamps.withCurrentFiles(
                            stamp.withDisks(files),
                            directory,
                            names.stream().filter(disk -> !disks.contains(disk)).toList());
            disks = names;
        } finally {
            lock.unlock();
        }
        var _ = check();
    }

    /** Call this once every writer has exited. */
    public Optional<CopyCheck> close() throws IOException {
        isClosed = true;
        return update(current -> {
            sealDisksWithoutMaps();
            return current.withCounter(current.counter() + 1);
        });
    }

    /** Firmware disks have no map that would seal them. */
    private void sealDisksWithoutMaps() {
        for (var map : isTracked() ? missingMaps() : List.<ChangeMap>of()) {
            try {
                ChangeMapSeal.writeIfAbsent(map, false);
            } catch (IOException e) {
                log.warn("Could not seal {}: {}", map.diskFile(), e.toString());
            }
        }
    }

    private List<ChangeMap> missingMaps() {
        return disks.stream()
                .map(disk -> ChangeMap.of(DiskCopyPaths.diskFile(directory, disk)))
                .filter(map -> !map.exists())
                .toList();
    }

    /** Keeps the first reason. The verdict holds even if the stamp cannot be written. */
    public void markSuspect(String reason) {
        lock.lock();
        try {
            stamp = stamp.withSuspicion(stamp.suspicion().or(() -> Optional.of(reason)));
        } finally {
            lock.unlock();
        }
    }

    /** Ends a suspicion, unless another one has arisen since this one was read. */
    public void clearSuspicion(String reason) {
        lock.lock();
        try {
            stamp =
                    stamp.withSuspicion(
                            stamp.suspicion().filter(current -> !current.equals(reason)));
        } finally {
            lock.unlock();
        }
    }

    /** A worse verdict hides the suspicion. */
    public Optional<String> suspicion() {
        lock.lock();
        try {
            return stamp.suspicion();
        } finally {
            lock.unlock();
        }
    }

    /** Judges the files without writing anything. A failing disk may allow only that. */
    public CopyCheck peek() throws IOException {
        lock.lock();
        try {
            return judge(CopyStamps.read(directory), openDisks()).toCheck(durable.counter());
        } finally {
            lock.unlock();
        }
    }

    private Optional<CopyCheck> update(UnaryOperator<CopyStamp> change) throws IOException {
        var check = judgeAndStamp(change);
        // Outside the lock, because the node's own disk may hang while the VM's does not.
        check.ifPresent(result -> storeCounter(result.counter()));
        return check;
    }

    private Optional<CopyCheck> judgeAndStamp(UnaryOperator<CopyStamp> change) throws IOException {
        lock.lock();
        try {
            if (isSuperseded) {
                return Optional.empty();
            }
            var found = CopyStamps.read(directory);
            var files = openDisks();
            var finding = judge(found, files);
            if (finding.verdict() == CopyVerdict.DAMAGED) {
                // Later writes can hide a shortened file, so this verdict is final.
                stamp = stamp.withDamage(Optional.of(finding.reason()));
            } else if (!finding.verdict().isLost()) {
                stamp = change.apply(withSizesOf(files));
            }
            var wanted =
                    finding.verdict() == CopyVerdict.UNLINKED
                            ? stamp.withUnlinkedFile(finding.reason())
                            : stamp;
            boolean isDirectoryGone = finding.verdict() == CopyVerdict.UNLINKED && found.isEmpty();
            if (!isDirectoryGone && !found.equals(Optional.of(wanted))) {
                write(wanted);
            }
            return Optional.of(finding.toCheck(durable.counter()));
        } finally {
            lock.unlock();
        }
    }

    private Finding judge(Optional<CopyStamp> found, List<CopyJudge.Disk> files) {
        return CopyJudge.judgeOpen(stamp.withCounter(durable.counter()), found, files);
    }

    private List<CopyJudge.Disk> openDisks() throws IOException {
        var files = new ArrayList<CopyJudge.Disk>();
        for (var disk : disks) {
            files.add(
                    new CopyJudge.Disk(
                            disk,
                            CopyStamps.identify(DiskCopyPaths.diskFile(directory, disk)),
                            Optional.ofNullable(stamp.disks().get(disk)),
                            false));
        }
        return files;
    }

    /** A disk may have grown. */
    private CopyStamp withSizesOf(List<CopyJudge.Disk> files) {
        var sizes = new HashMap<>(stamp.disks());
        files.forEach(disk -> sizes.put(disk.name(), disk.found().orElseThrow()));
        return stamp.withDisks(sizes);
    }

    private void write(CopyStamp wanted) {
        if (stamps.tryWrite(directory, wanted)) {
            durable = wanted;
        }
    }

    private void storeCounter(long counter) {
        if (counter > storedCounter && firstEpoch.isPresent()) {
            try {
                stamps.counters().raise(vm, firstEpoch.get(), counter);
            } catch (IOException e) {
                log.warn("Could not store the counter of {}: {}", directory, e.toString());
            }
            storedCounter = counter;
        }
    }
}
