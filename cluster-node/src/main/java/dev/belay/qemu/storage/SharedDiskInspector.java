package dev.belay.qemu.storage;

import dev.belay.decision.SharedDiskReport;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Await;
import dev.belay.os.OpenFile;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.SharedDiskProbe;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Does this server's part of a {@link SharedDiskProbe}. It writes nothing. */
public final class SharedDiskInspector {
    private static final Logger log = LoggerFactory.getLogger(SharedDiskInspector.class);

    /** Each probe has a platform thread, which a hung mount blocks. */
    private static final int MAX_CONCURRENT_PROBES = 256;

    private static final Duration RELEASE_TIME = Duration.ofMillis(1500);
    private static final long POLL_MILLIS = 300;

    private final QemuSettings settings;
    private final Semaphore threads = new Semaphore(MAX_CONCURRENT_PROBES);

    public SharedDiskInspector(QemuSettings settings) {
        this.settings = settings;
    }

    public CompletionStage<SharedDiskReport> inspect(SharedDiskProbe probe) {
        if (!threads.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new HypervisorException("Too many probes of shared disks are running.", true));
        }
        var report = new CompletableFuture<SharedDiskReport>();
        Threads.daemon("inspect-" + probe.vm())
                .start(() -> {
                    try (var inspection = new Inspection(probe)) {
                        probe.disks().forEach(inspection::add);
                        report.complete(inspection.report());
                    } catch (IOException | RuntimeException e) {
                        report.completeExceptionally(e);
                    } finally {
                        threads.release();
                    }
                });
        return report;
    }

    /** Returns what is wrong with the mount of a disk's file, if anything. */
    public static Optional<String> findMountHazard(QemuSettings settings, DiskSpec disk)
            throws IOException {
        return DiskStorage.of(settings, disk) instanceof FileStorage storage
                ? storage.findMountHazard(storage.file())
                : Optional.empty();
    }

    private final class Inspection implements AutoCloseable {
        private final SharedDiskProbe probe;
        private final List<String> conflicts = new ArrayList<>();
        private final List<String> hazards = new ArrayList<>();
        private final List<String> lockedPaths = new ArrayList<>();
        private final List<OpenFile> openFiles = new ArrayList<>();
        private final Map<String, List<String>> namesByDevice = new HashMap<>();
        private final TimeMark releaseDeadline = TimeMark.after(RELEASE_TIME);
        private Duration lockLease = Duration.ZERO;
        private boolean isComplete = true;

        Inspection(SharedDiskProbe probe) {
            this.probe = probe;
            for (var path : probe.devicesInUse()) {
                identityOf(DiskStorage.at(settings, path))
                        .ifPresent(identity ->
                                namesByDevice
                                        .computeIfAbsent(identity, _ -> new ArrayList<>())
                                        .add(path));
            }
        }

        /** Skips a disk that this server cannot reach, which its eligibility check reports. */
        void add(DiskSpec disk) {
            try {
                var storage = DiskStorage.of(settings, disk);
                if (probe.areDisksNew()) {
                    findConflict(disk, storage)
                            .map(reason ->
                                    "Disk '%s' (%s) %s".formatted(disk.name(), storage, reason))
                            .ifPresent(conflicts::add);
                }
                if (storage instanceof FileStorage file) {
                    addFile(disk, file);
                }
            } catch (IOException | UncheckedIOException | HypervisorException e) {
                isComplete = false;
                if (probe.areDisksNew() && isAttachedDevice(disk)) {
                    conflicts.add(
                            "Disk '%s' could not be checked for other users: %s"
                                    .formatted(disk.name(), e.getMessage()));
                }
                log.debug("Cannot inspect disk {} of {}", disk.name(), probe.vm(), e);
            }
        }

        /** A server that does not have a device cannot be using it. */
        private boolean isAttachedDevice(DiskSpec disk) {
            return disk.path()
                    .map(path -> DiskStorage.at(settings, path))
                    .flatMap(SharedDiskInspector::identityOf)
                    .isPresent();
        }

        /** A server that can run the VM must rule out every other user. */
        private Optional<String> findConflict(DiskSpec disk, DiskStorage storage) {
            try {
                return findAlias(storage)
                        .or(() -> awaitNoOtherUser(storage))
                        .map("is in use. "::concat);
            } catch (HypervisorException e) {
                storage.check(disk);
                return Optional.of("could not be checked for other users: " + e.getMessage());
            }
        }

        private Optional<String> findAlias(DiskStorage storage) {
            return identityOf(storage).stream()
                    .flatMap(identity -> namesByDevice.getOrDefault(identity, List.of()).stream())
                    .filter(path -> !path.equals(storage.toString()))
                    .findFirst()
                    .map(
                            "It is the same device as %s, which is already a VM's disk. Use another device."
                                    ::formatted);
        }

        /** A VM that has just been deleted may still be releasing the disk. */
        private Optional<String> awaitNoOtherUser(DiskStorage storage) {
            return Await.until(
                            releaseDeadline.remaining(),
                            POLL_MILLIS,
                            () -> findOtherUser(storage).isEmpty())
                    ? Optional.empty()
                    : findOtherUser(storage);
        }

        private void addFile(DiskSpec disk, FileStorage storage) throws IOException {
            if (!Files.exists(storage.file())) {
                throw new NoSuchFileException(storage.toString());
            }
            findMountHazard(settings, disk).ifPresent(hazards::add);
            NfsMount.of(storage.file())
                    .map(NfsMount::lockLease)
                    .filter(lease -> lease.compareTo(lockLease) > 0)
                    .ifPresent(lease -> lockLease = lease);
            if (!settings.storage().trustsFileLocks()) {
                var file = OpenFile.forLocking(storage.file());
                openFiles.add(file);
                if (file.tryLock(probe.lockOffset())) {
                    lockedPaths.add(storage.toString());
                }
            }
        }

        SharedDiskReport report() {
            return new SharedDiskReport(conflicts, hazards, lockedPaths, lockLease, isComplete);
        }

        /** Keeps the locks until every server whose report counts has tried to get them. */
        @Override
        public void close() throws IOException {
            if (!lockedPaths.isEmpty()) {
                Await.sleepMillis(SharedDiskProbe.LOCK_TIME.toMillis());
            }
            for (var file : openFiles) {
                file.close();
            }
        }
    }

    private static Optional<String> findOtherUser(DiskStorage storage) {
        try {
            return storage.findOtherUser();
        } catch (IOException e) {
            throw new HypervisorException(String.valueOf(e.getMessage()), true);
        }
    }

    private static Optional<String> identityOf(DiskStorage storage) {
        try {
            return storage.blockDevice().flatMap(BlockDevices::identityOf);
        } catch (HypervisorException _) {
            return Optional.empty();
        }
    }
}
