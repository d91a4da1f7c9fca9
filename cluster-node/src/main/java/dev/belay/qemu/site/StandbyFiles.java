package dev.belay.qemu.site;

import dev.belay.os.Directories;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The directory of one standby. It always holds a whole point, once it has had one (safety rule
 * 59): the disks, with each committed redo directory on top in the order of their numbers. A
 * transfer writes to the uncommitted one. All methods block, and only one transfer may run at a
 * time.
 */
public final class StandbyFiles {
    private static final String POINT = "point.json";
    private static final String UNCOMMITTED = "redo";
    private static final String APPLIED = "applied";

    /** Each keeps two files of every disk open during a transfer. */
    private static final int MAX_QUEUED = 100;

    private final Path directory;
    private final AtomicInteger holdCount = new AtomicInteger();

    public StandbyFiles(Path directory) {
        this.directory = directory;
    }

    Path directory() {
        return directory;
    }

    public Path diskFile(String disk) {
        return DiskLayer.fileOf(directory, disk);
    }

    /** Returns the newest point. */
    public synchronized Optional<Point> point() throws IOException {
        var queued = committed();
        return readPoint(queued.isEmpty() ? directory : queued.getLast());
    }

    private static Optional<Point> readPoint(Path layer) throws IOException {
        var file = layer.resolve(POINT);
        return Files.exists(file)
                ? Optional.of(SiteWire.parse(Files.readAllBytes(file), Point.class))
                : Optional.empty();
    }

    private List<Path> committed() throws IOException {
        if (!Files.exists(directory)) {
            return List.of();
        }
        try (var entries = Files.list(directory)) {
            return entries.filter(entry ->
                            String.valueOf(entry.getFileName()).matches(UNCOMMITTED + "-\\d{12}"))
                    .sorted()
                    .toList();
        }
    }

    /** Returns where a transfer writes. Without a point, there is nothing to protect from it. */
    synchronized Path workDirectory() throws IOException {
        if (committed().size() >= MAX_QUEUED) {
            throw new IOException("Too many points are waiting for the end of a test");
        }
        return Files.createDirectories(
                point().isPresent() ? directory.resolve(UNCOMMITTED) : directory);
    }

    /** Opens the layers of a disk from the bottom up. The last is the one to write to. */
    synchronized List<DiskLayer> openLayers(String disk) throws IOException {
        var layers = new ArrayList<DiskLayer>();
        try {
            layers.add(new DiskLayer(directory, disk, false));
            for (var redo : committed()) {
                if (readPoint(redo).flatMap(point -> point.disk(disk)).isPresent()) {
                    layers.add(new DiskLayer(redo, disk, true));
                }
            }
            var work = workDirectory();
            if (!work.equals(directory)) {
                layers.add(new DiskLayer(work, disk, true));
            }
            return layers;
        } catch (IOException e) {
            for (var layer : layers) {
                layer.close();
            }
            throw e;
        }
    }

    /** Makes what was written and flushed the newest point. */
    synchronized void commit(Point point) throws IOException {
        var work = workDirectory();
        DurableFile.force(work);
        DurableFile.write(work.resolve(POINT), SiteWire.toJson(point));
        if (work.equals(directory)) {
            DurableFile.force(directory.resolveSibling(""));
        } else {
            var queued = committed();
            long last =
                    queued.isEmpty()
                            ? 0
                            : Long.parseLong(queued.getLast().toString().replaceFirst(".*-", ""));
            Files.move(
                    work,
                    directory.resolve(
                            String.format(Locale.ROOT, "%s-%012d", UNCOMMITTED, last + 1)),
                    StandardCopyOption.ATOMIC_MOVE);
            DurableFile.force(directory);
        }
    }

    /**
     * Writes the committed points to the disks, unless a test is reading those. After a crash, this
     * is simply repeated.
     */
    public synchronized void apply() throws IOException {
        for (var redo : holdCount.get() > 0 ? List.<Path>of() : committed()) {
            var point =
                    readPoint(redo)
                            .orElseThrow(() -> new IOException(redo + " has lost its " + POINT));
            for (var disk : point.disks()) {
                if (!Files.exists(DiskLayer.fileOf(redo, disk.name()))
                        || !Files.exists(diskFile(disk.name()))) {
                    throw missing(disk.name());
                }
                try (var from = new DiskLayer(redo, disk.name(), true);
                        var to = new DiskLayer(directory, disk.name(), false)) {
                    from.copyTo(to);
                }
            }
            DurableFile.write(directory.resolve(POINT), SiteWire.toJson(point));
            Directories.delete(directory.resolve(APPLIED));
            Files.move(redo, directory.resolve(APPLIED), StandardCopyOption.ATOMIC_MOVE);
            DurableFile.force(directory);
            Directories.delete(directory.resolve(APPLIED));
        }
    }

    /** Throws if a disk is gone, which an empty file must not replace. */
    public synchronized void requireDisks() throws IOException {
        for (var disk : point().map(Point::disks).orElse(List.of())) {
            if (!Files.exists(diskFile(disk.name()))) {
                throw missing(disk.name());
            }
        }
    }

    private IOException missing(String disk) {
        return new IOException(
                "The standby has lost its file %s. Delete the standby, so that it is copied again"
                        .formatted(diskFile(disk)));
    }

    /** Keeps the disks at the newest point until {@link #release}, and returns that point. */
    synchronized Point hold() throws IOException {
        apply();
        requireDisks();
        var point =
                readPoint(directory)
                        .orElseThrow(() -> new IOException("The first copy has not finished"));
        holdCount.incrementAndGet();
        return point;
    }

    void release() {
        holdCount.decrementAndGet();
    }

    boolean isHeld() {
        return holdCount.get() > 0;
    }

    /**
     * Moves the newest point away, so that no late transfer can reach a running VM's disks. The
     * files only now lose what lies beyond a disk's end.
     */
    synchronized void moveTo(Path target) throws IOException {
        apply();
        requireDisks();
        if (isHeld()) {
            throw new IOException("A test is still reading the standby");
        }
        var point = point().orElseThrow(() -> new IOException("The first copy has not finished"));
        Directories.delete(directory.resolve(UNCOMMITTED));
        for (var disk : point.disks()) {
            try (var file = new RandomAccessFile(diskFile(disk.name()).toFile(), "rw")) {
                file.setLength(disk.bytes());
                file.getFD().sync();
            }
        }
        move(directory, target);
    }

    static void move(Path from, Path to) throws IOException {
        Files.createDirectories(to.resolveSibling(""));
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(to.resolveSibling(""));
        DurableFile.force(from.resolveSibling(""));
    }
}
