package dev.belay.qemu;

import dev.belay.job.ImageJobs;
import dev.belay.job.ProgressJob;
import dev.belay.model.ByteProgress;
import dev.belay.model.ClusterImage;
import dev.belay.os.DurableFile;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ImagePaths;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DataChannel;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores this server's copies of the cluster's images in a directory next to the VM disks. A file
 * gets its final name only when all of its bytes are on disk, so no VM starts from a partial image.
 */
final class LocalImageStore implements ImageJobs {
    private static final Logger log = LoggerFactory.getLogger(LocalImageStore.class);
    private static final String PARTIAL_SUFFIX = ".unfinished";
    private static final String DAMAGED_SUFFIX = ".damaged";

    /**
     * How long an unused image is kept. A VM that is being created may still be reading an image
     * that was just removed from the cluster.
     */
    private static final Duration UNUSED_RETENTION = Duration.ofMinutes(1);

    /** Reserved for the cluster log and the guests, which may write to the same disk. */
    private static final long MIN_FREE_BYTES = 1L << 30;

    private static final int MAX_CONCURRENT_SENDS = 2;

    /**
     * The limit includes queued imports. It is high enough that all concurrent uploads can be
     * imported when they finish.
     */
    private static final int MAX_CONCURRENT_IMPORTS = 8;

    /**
     * Holds the images of clusters that this server has left. Images from different clusters cannot
     * collide, because each file name contains the image's checksum.
     */
    private static final String PREVIOUS_CLUSTER_DIRECTORY = "before-this-cluster";

    /**
     * How long an import waits for its client to start reading progress reports. A client does so
     * at once, unless its request has timed out.
     */
    private static final Duration CLIENT_TIMEOUT = Duration.ofSeconds(30);

    private final QemuSettings settings;
    private final ToLongFunction<Path> freeBytesIn;
    private final BulkQueue bulkQueue;
    private final ImagePaths paths;
    private final Semaphore sendPermits = new Semaphore(MAX_CONCURRENT_SENDS);
    private final Semaphore importPermits = new Semaphore(MAX_CONCURRENT_IMPORTS);

    /**
     * Files that this process is writing. Any other partial file was left by an earlier process.
     */
    private final Set<Path> activePartialFiles = ConcurrentHashMap.newKeySet();

    private final Map<Path, TimeMark> unusedSince = new ConcurrentHashMap<>();

    /**
     * Maps each image's reference (its file name) to the reason why the image is missing from this
     * server. An empty string means that the image is present.
     */
    private final Map<String, String> statusByImage = new ConcurrentHashMap<>();

    LocalImageStore(QemuSettings settings, BulkQueue bulkQueue) {
        this(settings, bulkQueue, directory -> directory.toFile().getUsableSpace());
    }

    LocalImageStore(QemuSettings settings, BulkQueue bulkQueue, ToLongFunction<Path> freeBytesIn) {
        this.bulkQueue = bulkQueue;
        this.settings = settings;
        this.freeBytesIn = freeBytesIn;
        this.paths = ImagePaths.of(settings);
    }

    BulkQueue bulkQueue() {
        return bulkQueue;
    }

    ImagePaths paths() {
        return paths;
    }

    @Override
    public Map<String, String> problems() {
        return Map.copyOf(statusByImage);
    }

    // --- Import ---

    /** Runs the import on a dedicated thread, because the file may be on storage that hangs. */
    @Override
    public CompletionStage<ProgressJob> startImport(String name, String file, Registrar registrar) {
        if (!importPermits.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new HypervisorException(
                            "Server %s is already importing %d images. Try again when one has finished."
                                    .formatted(settings.serverName(), MAX_CONCURRENT_IMPORTS),
                            false));
        }
        var startedJob = new CompletableFuture<ProgressJob>();
        ProgressJob.Task task =
                job -> {
                    try {
                        new ImageFileImport(settings, this, name, Path.of(file), registrar, job)
                                .run(startedJob::complete, CLIENT_TIMEOUT);
                    } catch (IOException e) {
                        log.warn("Could not import {} as an image", file, e);
                        startedJob.completeExceptionally(
                                new HypervisorException(
                                        "The file %s cannot be read: %s".formatted(file, e),
                                        false));
                    } catch (RuntimeException e) {
                        startedJob.completeExceptionally(e);
                    } finally {
                        importPermits.release();
                    }
                };
        new ProgressJob(() -> {}).start("add image " + name, task);
        return startedJob;
    }

    // --- Transfer between servers ---

    @Override
    public CompletionStage<DataChannel> read(ClusterImage image) {
        return VmWorkQueue.runInBackground(
                "send the image " + image.name(),
                () -> {
                    if (!verifySizeOrQuarantine(image)) {
                        throw new HypervisorException("it does not have the image either", true);
                    }
                    if (!sendPermits.tryAcquire()) {
                        throw new HypervisorException("it is busy sending other images", true);
                    }
                    try {
                        return new ThrottledImageChannel(paths.file(image), sendPermits::release);
                    } catch (IOException | RuntimeException e) {
                        sendPermits.release();
                        throw e;
                    }
                });
    }

    @Override
    public void receive(ClusterImage image, InputStream in) throws IOException {
        var partialFile = newPartialFile();
        try {
            requireFreeSpace(image.bytes());
            var written =
                    WrittenImage.copy(
                            in,
                            partialFile,
                            image.bytes(),
                            doneBytes -> {
                                var progress = new ByteProgress(doneBytes, image.bytes());
                                recheckFreeSpace(progress);
                                statusByImage.put(
                                        image.reference(),
                                        "%d%% transferred (%s)"
                                                .formatted(progress.percent(), progress.text()));
                            });
            if (written.bytes() != image.bytes() || !written.sha256().equals(image.checksum())) {
                throw new IOException(
                        "the received data does not match the image: %d of %d bytes, checksum %s"
                                .formatted(written.bytes(), image.bytes(), written.sha256()));
            }
            commit(partialFile, image);
            log.info("Image {} is now available on this server", image.name());
        } catch (IOException | RuntimeException e) {
            statusByImage.put(image.reference(), String.valueOf(e.getMessage()));
            throw e;
        } finally {
            discardPartialFile(partialFile);
        }
    }

    // --- Files ---

    /**
     * Returns a temporary path that is exempt from cleanup until {@link #discardPartialFile} is
     * called.
     */
    Path newPartialFile() throws IOException {
        Files.createDirectories(paths.root());
        var partialFile = paths.root().resolve(UUID.randomUUID() + PARTIAL_SUFFIX);
        activePartialFiles.add(partialFile);
        return partialFile;
    }

    /**
     * Checks that there is space for the next 1% of the image. Free space can shrink during a
     * write, because guests and other imports use the same disk.
     */
    void recheckFreeSpace(ByteProgress progress) {
        requireFreeSpace(progress.percent() < 100 ? progress.totalBytes() / 100 : 0);
    }

    void requireFreeSpace(long bytes) {
        long freeBytes = freeBytesIn.applyAsLong(paths.root());
        if (freeBytes < bytes + MIN_FREE_BYTES) {
            throw new HypervisorException(
                    "The image needs %d MiB in %s on server %s, but only %d MiB are free, of which %d MiB are reserved. Free up space."
                            .formatted(
                                    bytes >> 20,
                                    paths.root(),
                                    settings.serverName(),
                                    freeBytes >> 20,
                                    MIN_FREE_BYTES >> 20),
                    true);
        }
    }

    /** Renames the partial file durably, which makes the image available to VMs. */
    void commit(Path partialFile, ClusterImage image) throws IOException {
        // Cancel any pending deletion of an identical image that was stored here earlier.
        unusedSince.remove(paths.file(image));
        Files.move(partialFile, paths.file(image), StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.root());
        Files.deleteIfExists(Path.of(paths.file(image) + DAMAGED_SUFFIX));
        statusByImage.put(image.reference(), "");
    }

    void discardPartialFile(Path partialFile) throws IOException {
        Files.deleteIfExists(partialFile);
        activePartialFiles.remove(partialFile);
    }

    /** Deletes an image that the cluster has rejected. */
    void delete(ClusterImage image) throws IOException {
        Files.deleteIfExists(paths.file(image));
        statusByImage.remove(image.reference());
    }

    /**
     * Moves the images of this server's previous cluster into a subdirectory. Otherwise cleanup
     * would delete them as unused, because the current cluster has no record of them. The image
     * directory itself may be a mount point, which cannot be moved.
     */
    void archivePreviousClusterImages() throws IOException {
        if (!Files.isDirectory(paths.root())) {
            return;
        }
        var archiveDirectory = paths.root().resolve(PREVIOUS_CLUSTER_DIRECTORY);
        for (var file : listFiles()) {
            var name = file.getFileName().toString();
            if (ClusterImage.isReference(name) && !statusByImage.containsKey(name)) {
                Files.createDirectories(archiveDirectory);
                Files.move(file, archiveDirectory.resolve(name), StandardCopyOption.ATOMIC_MOVE);
                log.info(
                        "Image {} from a previous cluster was moved to {}", name, archiveDirectory);
            }
        }
        DurableFile.force(paths.root());
    }

    private List<Path> listFiles() throws IOException {
        try (var entries = Files.list(paths.root())) {
            return entries.collect(Collectors.toList());
        }
    }

    /**
     * Returns whether the image's file exists and has the expected size. A file of the wrong size
     * is renamed to mark it as damaged.
     */
    private boolean verifySizeOrQuarantine(ClusterImage image) throws IOException {
        var file = paths.file(image);
        if (!Files.exists(file)) {
            return false;
        }
        long bytes = Files.size(file);
        if (bytes != image.bytes()) {
            // Keep the damaged file, in case no other server has a better copy.
            var damagedFile =
                    Files.move(
                            file, Path.of(file + DAMAGED_SUFFIX), StandardCopyOption.ATOMIC_MOVE);
            log.warn(
                    "The size of {} is {} bytes instead of {}: fetching the image again",
                    damagedFile,
                    bytes,
                    image.bytes());
        }
        return bytes == image.bytes();
    }

    @Override
    public List<ClusterImage> reconcile(
            List<ClusterImage> images, Supplier<Set<String>> imagesUsedByVms) throws IOException {
        var missing = new ArrayList<ClusterImage>();
        var imagesByReference = new HashMap<String, ClusterImage>();
        for (var image : images) {
            imagesByReference.put(image.reference(), image);
            if (verifySizeOrQuarantine(image)) {
                statusByImage.put(image.reference(), "");
            } else {
                missing.add(image);
                statusByImage.merge(
                        image.reference(),
                        "not transferred yet",
                        (previous, next) -> previous.isEmpty() ? next : previous);
            }
        }
        statusByImage.keySet().retainAll(imagesByReference.keySet());
        if (Files.isDirectory(paths.root())) {
            removeUnused(imagesByReference.keySet(), imagesUsedByVms);
        }
        return missing;
    }

    private void removeUnused(
            Set<String> registeredReferences, Supplier<Set<String>> imagesUsedByVms)
            throws IOException {
        for (var file : listFiles()) {
            var name = file.getFileName().toString();
            if (name.matches("[0-9a-f-]{36}" + Pattern.quote(PARTIAL_SUFFIX))) {
                if (!activePartialFiles.contains(file)) {
                    Files.deleteIfExists(file);
                }
            } else if (registeredReferences.contains(name)) {
                unusedSince.remove(file);
            } else if (ClusterImage.isReference(name)
                    && hasRetentionExpired(file)
                    && !imagesUsedByVms.get().contains(name)) {
                Files.deleteIfExists(file);
                unusedSince.remove(file);
                log.info("Image {} is no longer needed and was removed from this server", name);
            }
        }
    }

    private boolean hasRetentionExpired(Path file) {
        return unusedSince.computeIfAbsent(file, _ -> TimeMark.now()).isOlderThan(UNUSED_RETENTION);
    }
}
