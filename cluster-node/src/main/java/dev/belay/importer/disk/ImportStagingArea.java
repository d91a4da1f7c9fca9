package dev.belay.importer.disk;

import dev.belay.config.NodeSettings;
import dev.belay.http.ProblemException;
import dev.belay.importer.ImportOptions;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressStream;
import dev.belay.model.ServerName;
import dev.belay.os.Directories;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.storage.SharedDiskWriter;
import dev.belay.replica.SharedDiskCopy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the staging directories on this server. Each VM import copies its disks into one such
 * directory, which is deleted once no VM needs it.
 */
public final class ImportStagingArea {
    private static final Logger log = LoggerFactory.getLogger(ImportStagingArea.class);

    /** Counts both running and queued imports. */
    private static final int MAX_CONCURRENT_IMPORTS = 16;

    /**
     * How long an unused directory is kept. A request to create a VM can still succeed after it has
     * timed out, and the VM then needs the directory.
     */
    public static final Duration CLEANUP_GRACE_PERIOD = Duration.ofMinutes(1);

    private final QemuSettings settings;
    private final BulkQueue bulkQueue;
    private final Path root;
    private final ToLongFunction<Path> freeBytesLookup;
    private final Set<Path> reservedDirectories = new HashSet<>();

    /** Accessed only by the thread that calls {@link #deleteUnneededDirectories}. */
    private final Map<Path, Long> unneededSinceNanos = new HashMap<>();

    public ImportStagingArea(NodeSettings nodeSettings, BulkQueue bulkQueue) {
        this(nodeSettings.qemu(), bulkQueue, directory -> directory.toFile().getUsableSpace());
    }

    public ImportStagingArea(
            QemuSettings settings, BulkQueue bulkQueue, ToLongFunction<Path> freeBytesLookup) {
        this.bulkQueue = bulkQueue;
        this.settings = settings;
        this.root = ImportedDisks.of(settings).root();
        this.freeBytesLookup = freeBytesLookup;
    }

    public QemuSettings settings() {
        return settings;
    }

    public BulkQueue bulkQueue() {
        return bulkQueue;
    }

    /** Copies a converted disk to shared storage. This method blocks. */
    public void write(SharedDiskCopy copy, ProgressJob job) {
        SharedDiskWriter.write(settings, bulkQueue, copy, job);
    }

    public ServerName server() {
        return new ServerName(settings.serverName());
    }

    /**
     * Reads the VMs that another hypervisor exported to {@code path}, and plans their import. This
     * method blocks.
     *
     * @param diskOverrides replacement disk files by disk ID; the ID may be empty if there is only
     *     one disk
     */
    public ImportPlan readPlan(Path path, ImportOptions options, Map<String, Path> diskOverrides)
            throws IOException {

        return ImportPlan.of(
                settings, path, options, diskOverrides, Set.copyOf(Taps.bridgesForVms()));
    }

    public ImportMonitor createMonitor(Path directory) {
        return new ImportMonitor(directory, freeBytesLookup);
    }

    /** Waits for a slot in this server's queue of bulk jobs, and then copies the disks. */
    public void copyDisks(
            ImportPlan plan, Path directory, ImportMonitor monitor, ProgressStream listener)
            throws IOException {
        try (var _ =
                bulkQueue.acquire(
                        BulkQueue.Urgency.BACKGROUND,
                        plan.vms().getFirst().spec().priority(),
                        "imports",
                        runningJobs -> {
                            monitor.checkNotAborted();
                            listener.reportWaiting(runningJobs);
                        })) {
            listener.reportPercent(0);
            plan.copyDisks(directory, monitor, listener);
        }
    }

    /** Reserves the path of a new staging directory, without creating the directory. */
    public synchronized Path reserveDirectory() {
        if (reservedDirectories.size() >= MAX_CONCURRENT_IMPORTS) {
            throw ProblemException.conflict(
                    "Server %s already has %d running or queued imports. Nothing was changed."
                            .formatted(settings.serverName(), MAX_CONCURRENT_IMPORTS),
                    "Try again when one has finished.");
        }
        var directory = root.resolve(UUID.randomUUID().toString());
        reservedDirectories.add(directory);
        return directory;
    }

    public synchronized void releaseDirectory(Path directory) {
        reservedDirectories.remove(directory);
    }

    private synchronized boolean isReserved(Path directory) {
        return reservedDirectories.contains(directory);
    }

    /**
     * Deletes the staging directories that are no longer needed, either because the import was
     * interrupted or because the VMs have taken over the disks.
     *
     * @param neededFiles supplies the image files that VMs still need in order to start
     */
    public void deleteUnneededDirectories(Supplier<List<String>> neededFiles, long nowNanos) {
        if (!Files.isDirectory(root)) {
            return;
        }
        try (var directories =
                Files.newDirectoryStream(root, "????????-????-????-????-????????????")) {
            for (var directory : directories) {
                if (isReserved(directory)
                        || neededFiles.get().stream()
                                .anyMatch(file -> file.startsWith(directory + "/"))) {
                    unneededSinceNanos.remove(directory);
                } else if (nowNanos - unneededSinceNanos.computeIfAbsent(directory, _ -> nowNanos)
                        > CLEANUP_GRACE_PERIOD.toNanos()) {
                    new DiskCopyFiles(settings)
                            .keepSealsWhileUnlinking(() -> Directories.delete(directory));
                    unneededSinceNanos.remove(directory);
                    log.info("Removed {}, which no VM needs", directory);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
