package dev.belay.qemu;

import dev.belay.job.ImageJobs;
import dev.belay.job.ProgressJob;
import dev.belay.model.ByteCount;
import dev.belay.model.ClusterImage;
import dev.belay.os.DurableFile;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ImagePaths;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.GuestLine;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ImageStore;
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
 * {@link ImageStore} in a folder beside the disks. A file there gets the name by which VMs find it
 * when all of its bytes are on the disk, so no VM starts with half an image.
 */
final class ServerImages implements ImageJobs {
    private static final Logger log = LoggerFactory.getLogger(ServerImages.class);
    private static final String UNFINISHED = ".unfinished";
    private static final String DAMAGED = ".damaged";

    /** Somebody may just be making a VM of an image that somebody else has removed. */
    private static final Duration KEPT = Duration.ofMinutes(1);

    /** The journal may lie on the same disk, and guests write to it. */
    private static final long LEAST_ROOM = 1L << 30;

    private static final int MOST_AT_ONCE = 2;

    /** Includes the images that wait in the queue, and leaves room for all finished uploads. */
    private static final int MAX_ADDITIONS = 8;

    /** The folder for images of an earlier cluster. Their names have their sums, so all fit in. */
    private static final String EARLIER_CLUSTER = "before-this-cluster";

    /** Whoever asks for an image listens at once, unless the answer came too late for them. */
    private static final Duration LISTENS_WITHIN = Duration.ofSeconds(30);

    private final QemuSettings settings;
    private final ToLongFunction<Path> room;
    private final BulkQueue bulk;
    private final ImagePaths paths;
    private final Semaphore sendings = new Semaphore(MOST_AT_ONCE);
    private final Semaphore additions = new Semaphore(MAX_ADDITIONS);

    /** Files that are being written. Those of earlier processes are not among them. */
    private final Set<Path> begun = ConcurrentHashMap.newKeySet();

    /** Since when nobody needs a file. */
    private final Map<Path, TimeMark> unneeded = new ConcurrentHashMap<>();

    private final Map<String, String> lacking = new ConcurrentHashMap<>();

    ServerImages(QemuSettings settings, BulkQueue bulk) {
        this(settings, bulk, folder -> folder.toFile().getUsableSpace());
    }

    /**
     * @param room tells how many bytes are free where a folder lies
     */
    ServerImages(QemuSettings settings, BulkQueue bulk, ToLongFunction<Path> room) {
        this.bulk = bulk;
        this.settings = settings;
        this.room = room;
        this.paths = ImagePaths.of(settings);
    }

    BulkQueue bulk() {
        return bulk;
    }

    ImagePaths paths() {
        return paths;
    }

    @Override
    public Map<String, String> lacking() {
        return Map.copyOf(lacking);
    }

    // --- Made here -----------------------------------------------------------------------------

    /** Uses a thread of its own, as the file may lie on storage that hangs. */
    @Override
    public CompletionStage<ProgressJob> add(String name, String file, Admission admission) {
        if (!additions.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new HypervisorException(
                            "Server %s is already importing %d images. Try again when one has finished."
                                    .formatted(settings.serverName(), MAX_ADDITIONS),
                            false));
        }
        var begins = new CompletableFuture<ProgressJob>();
        ProgressJob.Work work =
                job -> {
                    try {
                        new ImageMaking(settings, this, name, Path.of(file), admission, job)
                                .run(begins::complete, LISTENS_WITHIN);
                    } catch (IOException e) {
                        log.warn("Could not import {} as an image", file, e);
                        begins.completeExceptionally(
                                new HypervisorException(
                                        "The file %s cannot be read: %s".formatted(file, e),
                                        false));
                    } catch (RuntimeException e) {
                        begins.completeExceptionally(e);
                    } finally {
                        additions.release();
                    }
                };
        new ProgressJob(() -> {}).start("add image " + name, work);
        return begins;
    }

    // --- Between servers -----------------------------------------------------------------------

    @Override
    public CompletionStage<GuestLine> read(ClusterImage image) {
        return VmWork.inBackground(
                "send the image " + image.name(),
                () -> {
                    if (!isWhole(image)) {
                        throw new HypervisorException("it does not have the image either", true);
                    }
                    if (!sendings.tryAcquire()) {
                        throw new HypervisorException("it is busy sending other images", true);
                    }
                    try {
                        return new ImageSending(paths.file(image), sendings::release);
                    } catch (IOException | RuntimeException e) {
                        sendings.release();
                        throw e;
                    }
                });
    }

    @Override
    public void take(ClusterImage image, InputStream bytes) throws IOException {
        var part = begin();
        try {
            refuseWithoutRoom(image.bytes());
            var written =
                    WrittenImage.copy(
                            bytes,
                            part,
                            image.bytes(),
                            done -> {
                                var count = new ByteCount(done, image.bytes());
                                refuseWithoutRoomAt(count);
                                lacking.put(
                                        image.reference(),
                                        "%d%% transferred (%s)"
                                                .formatted(count.percent(), count.text()));
                            });
            if (written.bytes() != image.bytes() || !written.sum().equals(image.sum())) {
                throw new IOException(
                        "the received data does not match the image: %d of %d bytes, checksum %s"
                                .formatted(written.bytes(), image.bytes(), written.sum()));
            }
            finish(part, image);
            log.info("Image {} is now available on this server", image.name());
        } catch (IOException | RuntimeException e) {
            lacking.put(image.reference(), String.valueOf(e.getMessage()));
            throw e;
        } finally {
            giveUp(part);
        }
    }

    // --- Files ---------------------------------------------------------------------------------

    /** A name for a file that nobody takes away while it is being written. */
    Path begin() throws IOException {
        Files.createDirectories(paths.root());
        var part = paths.root().resolve(UUID.randomUUID() + UNFINISHED);
        begun.add(part);
        return part;
    }

    /**
     * Looks again while a file is being written: guests write to the same disk, and so does whoever
     * makes another image.
     */
    void refuseWithoutRoomAt(ByteCount written) {
        refuseWithoutRoom(written.percent() < 100 ? written.total() / 100 : 0);
    }

    void refuseWithoutRoom(long bytes) {
        long free = room.applyAsLong(paths.root());
        if (free < bytes + LEAST_ROOM) {
            throw new HypervisorException(
                    "The image needs %d MiB in %s on server %s, but only %d MiB are free, of which %d MiB are reserved. Free up space."
                            .formatted(
                                    bytes >> 20,
                                    paths.root(),
                                    settings.serverName(),
                                    free >> 20,
                                    LEAST_ROOM >> 20),
                    true);
        }
    }

    /** From here on VMs find it, also after a power cut. */
    void finish(Path part, ClusterImage image) throws IOException {
        // The same bytes may have lain here before, and been needed by nobody.
        unneeded.remove(paths.file(image));
        Files.move(part, paths.file(image), StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.root());
        Files.deleteIfExists(Path.of(paths.file(image) + DAMAGED));
        lacking.put(image.reference(), "");
    }

    /** Takes away what is left of an unfinished file. */
    void giveUp(Path part) throws IOException {
        Files.deleteIfExists(part);
        begun.remove(part);
    }

    /** The cluster does not take it. */
    void drop(ClusterImage image) throws IOException {
        Files.deleteIfExists(paths.file(image));
        lacking.remove(image.reference());
    }

    /**
     * Sets aside images of an earlier cluster: this one's journal does not know them, so they would
     * be deleted. The folder itself may be a disk of its own, and stays.
     */
    void leaveAll() throws IOException {
        if (!Files.isDirectory(paths.root())) {
            return;
        }
        var aside = paths.root().resolve(EARLIER_CLUSTER);
        for (var file : files()) {
            var name = file.getFileName().toString();
            if (ClusterImage.isReference(name) && !lacking.containsKey(name)) {
                Files.createDirectories(aside);
                Files.move(file, aside.resolve(name), StandardCopyOption.ATOMIC_MOVE);
                log.info("Image {} from a previous cluster was moved to {}", name, aside);
            }
        }
        DurableFile.force(paths.root());
    }

    private List<Path> files() throws IOException {
        try (var all = Files.list(paths.root())) {
            return all.collect(Collectors.toList());
        }
    }

    private boolean isWhole(ClusterImage image) throws IOException {
        var file = paths.file(image);
        if (!Files.exists(file)) {
            return false;
        }
        long bytes = Files.size(file);
        if (bytes != image.bytes()) {
            // Set aside, because no other server may have a better copy.
            var aside = Files.move(file, Path.of(file + DAMAGED), StandardCopyOption.ATOMIC_MOVE);
            log.warn(
                    "{} has {} bytes instead of {}: fetching the image again",
                    aside,
                    bytes,
                    image.bytes());
        }
        return bytes == image.bytes();
    }

    @Override
    public List<ClusterImage> keep(List<ClusterImage> images, Supplier<Set<String>> named)
            throws IOException {
        var missing = new ArrayList<ClusterImage>();
        var now = new HashMap<String, ClusterImage>();
        for (var image : images) {
            now.put(image.reference(), image);
            if (isWhole(image)) {
                lacking.put(image.reference(), "");
            } else {
                missing.add(image);
                lacking.merge(
                        image.reference(),
                        "not transferred yet",
                        (before, next) -> before.isEmpty() ? next : before);
            }
        }
        lacking.keySet().retainAll(now.keySet());
        if (Files.isDirectory(paths.root())) {
            removeOthers(now.keySet(), named);
        }
        return missing;
    }

    private void removeOthers(Set<String> images, Supplier<Set<String>> named) throws IOException {
        for (var file : files()) {
            var name = file.getFileName().toString();
            if (name.matches("[0-9a-f-]{36}" + Pattern.quote(UNFINISHED))) {
                if (!begun.contains(file)) {
                    Files.deleteIfExists(file);
                }
            } else if (images.contains(name)) {
                unneeded.remove(file);
            } else if (ClusterImage.isReference(name)
                    && isUnneededForLong(file)
                    && !named.get().contains(name)) {
                Files.deleteIfExists(file);
                unneeded.remove(file);
                log.info("Image {} is no longer needed and was removed from this server", name);
            }
        }
    }

    private boolean isUnneededForLong(Path file) {
        return unneeded.computeIfAbsent(file, _ -> TimeMark.now()).isOlderThan(KEPT);
    }
}
