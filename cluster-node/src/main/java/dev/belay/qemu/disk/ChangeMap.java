package dev.belay.qemu.disk;

import static java.util.stream.Collectors.joining;

import dev.belay.os.Await;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.ChangeMapFormat.DiskIdentity;
import dev.belay.qemu.disk.ChangeMapFormat.Header;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records when each chunk of one disk copy was last written (safety rule 40). The process that
 * writes the copy sets the marks; this class manages everything else. A map is only a shortcut, so
 * deleting it is always safe.
 *
 * <p>All methods block, and are thread-safe.
 */
public final class ChangeMap {
    private static final Logger log = LoggerFactory.getLogger(ChangeMap.class);
    private static final SecureRandom RANDOM = new SecureRandom();

    /** After this many generations, no region counts as recently written. */
    private static final int COOLING_STEP = ChangeMapFormat.WARM_GENERATIONS + 1;

    /** There is one instance per file, so that all users share its lock. */
    private static final Map<Path, ChangeMap> INSTANCES = new ConcurrentHashMap<>();

    private final Path diskFile;

    /** The latest point of an open map. It reveals a file that was replaced by an older one. */
    private Optional<ChangePoint> latestPoint = Optional.empty();

    /** Keeps a late release from sealing a map that was opened again. */
    private int openCount;

    public interface Operation<T> {
        T apply(ChangeMapFormat map) throws IOException;
    }

    public interface Hold {
        void release(boolean haveWritersExited) throws IOException;
    }

    private ChangeMap(Path diskFile) {
        this.diskFile = diskFile;
    }

    public static ChangeMap of(Path diskFile) {
        return INSTANCES.computeIfAbsent(diskFile, ChangeMap::new);
    }

    public Path diskFile() {
        return diskFile;
    }

    public Path file() {
        return Path.of(diskFile + ".changes");
    }

    public boolean exists() {
        return Files.exists(file());
    }

    /**
     * Returns the environment variable that makes the preloaded library mark writes in the maps.
     */
    public static String environmentVariable(Collection<ChangeMap> maps) {
        return maps.stream()
                .map(map -> map.file().toString())
                .collect(joining("\n", "BELAY_CHANGE_MAPS=", ""));
    }

    /** Runs an operation on the map, or throws if the map is missing or stale. */
    public synchronized <T> T access(Operation<T> operation) throws IOException {
        try (var file = new FileBlockDevice(file())) {
            var map = new ChangeMapFormat(file);
            if (!latestPoint.stream().allMatch(map.readHeader()::contains)) {
                throw new IOException("the change map was replaced by an older one");
            }
            return operation.apply(map);
        }
    }

    /**
     * Begins a new timeline. A map that cannot be trusted is replaced. No process may have the disk
     * open.
     */
    public synchronized void open() throws IOException {
        openCount++;
        latestPoint = Optional.empty();
        try {
            latestPoint = Optional.of(access(this::recover));
        } catch (IOException e) {
            if (exists()) {
                log.warn("{} will be compared in full: {}", diskFile, e.getMessage());
            }
            delete();
            Files.write(file(), new byte[ChangeMapFormat.MARKS_OFFSET]);
            try (var file = new FileBlockDevice(file())) {
                latestPoint = Optional.of(clear(new ChangeMapFormat(file), 1));
            }
        }
        ChangeMapSeal.delete(this);
        DurableFile.force(diskFile.resolveSibling(""));
    }

    private ChangePoint recover(ChangeMapFormat map) throws IOException {
        var header = map.readHeader();
        if (!header.disk().equals(identity())) {
            throw new IOException("the file was resized or replaced");
        }
        int latestMark = map.latestMark(header);
        if (!ChangeMapSeal.verify(this)) {
            markWarmRegions(map, header, latestMark);
        }
        var timelines = new ArrayList<>(header.timelines());
        timelines.addFirst(
                new ChangePoint(
                        RANDOM.nextLong(),
                        Math.max(latestMark, header.current().generation()) + COOLING_STEP));
        map.writeHeader(new Header(device(), header.disk(), timelines));
        map.file().flush();
        return timelines.getFirst();
    }

    /** A power cut may have dropped marks of the last generation, but only in these regions. */
    private static void markWarmRegions(ChangeMapFormat map, Header header, int latestMark)
            throws IOException {
        int oldestWarm = Math.max(1, latestMark - ChangeMapFormat.WARM_GENERATIONS);
        var regions = new BitSet();
        map.readMarks(
                header,
                (chunk, generation) -> {
                    if (generation >= oldestWarm) {
                        regions.set(chunk / header.chunksPerRegion());
                    }
                });
        for (int region : regions.stream().toArray()) {
            map.fillRegion(header, region, latestMark);
        }
    }

    /**
     * Makes all earlier points invalid, and adapts the map to the disk's size. The disk may be in
     * use.
     */
    public synchronized void reset() throws IOException {
        try {
            latestPoint =
                    Optional.of(
                            access(map ->
                                    clear(
                                            map,
                                            map.readHeader().current().generation()
                                                    + COOLING_STEP)));
        } catch (IOException _) {
            delete();
        }
    }

    /**
     * Like {@link #reset}, but the writes that the other copy may lack remain {@link
     * #recentChanges}.
     */
    public synchronized void forgetPoints() throws IOException {
        try {
            markChanged(access(this::beginUnrelatedTimeline));
        } catch (IOException _) {
            delete();
        }
    }

    /**
     * Erases no mark, because a running writer may just have set it. Returns what to mark again.
     */
    private ChunkSet beginUnrelatedTimeline(ChangeMapFormat map) throws IOException {
        var old = map.readHeader();
        int firstUnsynced =
                map.readSyncPoint()
                        .map(SyncPoint::local)
                        .filter(point -> point.timeline() == old.current().timeline())
                        .orElseGet(old::timelineStart)
                        .generation();
        int generation = old.current().generation();
        var header =
                new Header(
                        device(),
                        identity(),
                        List.of(
                                new ChangePoint(RANDOM.nextLong(), generation + COOLING_STEP),
                                new ChangePoint(RANDOM.nextLong(), generation)));
        eraseRegions(map, header, Math.ceilDiv(old.chunkCount(), header.chunksPerRegion()));
        map.writeHeader(header);
        map.file().flush();
        latestPoint = Optional.of(header.current());
        var unsynced = new BitSet();
        map.readMarks(
                old,
                (chunk, mark) -> {
                    if (mark >= firstUnsynced) {
                        unsynced.set((int) (chunk * old.chunkBytes() / header.chunkBytes()));
                    }
                });
        return new ChunkSet(header.disk().size(), unsynced);
    }

    private static void eraseRegions(ChangeMapFormat map, Header header, int first)
            throws IOException {
        for (int region = first;
                region * header.chunksPerRegion() < header.chunkCount();
                region++) {
            map.fillRegion(header, region, 0);
        }
    }

    private ChangePoint clear(ChangeMapFormat map, int generation) throws IOException {
        var header =
                new Header(
                        device(),
                        identity(),
                        List.of(new ChangePoint(RANDOM.nextLong(), generation)));
        // The old points must be gone before their marks are.
        map.writeHeader(header);
        map.file().flush();
        eraseRegions(map, header, 0);
        // A running writer must not rely on marks that were just erased.
        return advance(map, COOLING_STEP);
    }

    /** Returns a point that precedes all writes that begin after this call. */
    public synchronized ChangePoint advance() throws IOException {
        return access(map -> advance(map, 1));
    }

    /**
     * Keeps the writes so far from counting as recent after a power cut. Call this after a sync.
     */
    public synchronized void cool() throws IOException {
        var _ = access(map -> advance(map, COOLING_STEP));
    }

    /** Returns the file that the map was made for, or empty if the map cannot be read. */
    synchronized Optional<DiskIdentity> describedDisk() {
        try (var file = new FileBlockDevice(file())) {
            return Optional.of(new ChangeMapFormat(file).readHeader().disk());
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** Returns the chunks that were written since the map began. A missing map shows none. */
    public BitSet markedChunks() {
        var chunks = new BitSet();
        try {
            return access(map -> {
                map.readMarks(
                        map.readHeader(), (chunk, generation) -> chunks.set(chunk, generation > 0));
                return chunks;
            });
        } catch (IOException _) {
            return new BitSet();
        }
    }

    /**
     * Returns the chunks that were written since the disk was opened, or those that {@link
     * #forgetPoints} has kept. Returns empty if the map cannot tell.
     */
    public Optional<ChunkSet> recentChanges() {
        try {
            return Optional.of(access(map -> map.changesSince(map.readHeader().timelineStart())));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** Makes the next resync or backup read these chunks. The disk may be in use. */
    public synchronized void markChanged(ChunkSet chunks) throws IOException {
        try {
            var _ =
                    access(map -> {
                        int generation = map.readHeader().current().generation();
                        // Recovery relies on earlier generations being durable first.
                        map.file().flush();
                        for (int chunk : chunks.toBitSet().stream().toArray()) {
                            map.writeMark(chunk, generation);
                        }
                        map.file().flush();
                        return generation;
                    });
        } catch (IOException _) {
            delete();
        }
    }

    /** Raises the generation, unless the disk is idle and no region is warm anymore. */
    public synchronized void age() throws IOException {
        var _ =
                access(map -> {
                    var header = map.readHeader();
                    return header.current().generation() < map.latestMark(header) + COOLING_STEP
                            ? advance(map, 1)
                            : header.current();
                });
    }

    private ChangePoint advance(ChangeMapFormat map, int step) throws IOException {
        var header = map.readHeader();
        var point =
                new ChangePoint(header.current().timeline(), header.current().generation() + step);
        map.writeGeneration(header, point.generation());
        map.file().flush();
        latestPoint = Optional.of(point);
        return point;
    }

    /**
     * Keeps the map's file open while the disk is in use. If the final flush succeeds, no mark was
     * lost, because an open file prevents a remount and receives all write errors.
     */
    public synchronized Hold hold() throws IOException {
        latestPoint = Optional.of(access(ChangeMapFormat::readHeader).current());
        var file = new FileBlockDevice(file());
        int session = openCount;
        return haveWritersExited -> {
            try (file) {
                if (haveWritersExited) {
                    seal(file, session);
                }
            }
        };
    }

    private synchronized void seal(FileBlockDevice file, int session) throws IOException {
        if (session == openCount && exists()) {
            var _ = access(ChangeMapFormat::readHeader);
            file.flush();
            ChangeMapSeal.writeIfAbsent(this, true);
        }
    }

    /**
     * Makes later changes by other programs detectable after a crash. No process may have the disk
     * open.
     */
    synchronized void sealAfterCrash() throws IOException {
        if (exists()) {
            ChangeMapSeal.writeIfAbsent(this, false);
        }
    }

    /**
     * Makes the disk's completed writes durable. After a failure, its contents are unknown, so the
     * map is deleted.
     */
    public void flushDisk() throws IOException {
        try (var disk = new FileBlockDevice(diskFile)) {
            disk.flush();
        } catch (IOException e) {
            delete();
            throw e;
        }
    }

    /** Runs a step that changes the disk file's change time, but not its contents. */
    synchronized void keepSealDuring(Await.Step step) throws IOException {
        var hasAllMarks = ChangeMapSeal.readIfIntact(this);
        step.run();
        if (hasAllMarks.isPresent()) {
            ChangeMapSeal.delete(this);
            ChangeMapSeal.writeIfAbsent(this, hasAllMarks.get());
        }
    }

    /** Durably ends the tracking. Call this before anything writes to the disk without marking. */
    public synchronized void delete() throws IOException {
        if (Files.deleteIfExists(file())) {
            DurableFile.force(diskFile.resolveSibling(""));
        }
        ChangeMapSeal.delete(this);
    }

    private DiskIdentity identity() throws IOException {
        var attributes = Files.readAttributes(diskFile, BasicFileAttributes.class);
        return new DiskIdentity(
                (long) Files.getAttribute(diskFile, "unix:ino"),
                attributes.creationTime().to(TimeUnit.NANOSECONDS),
                attributes.size());
    }

    private long device() throws IOException {
        return (long) Files.getAttribute(diskFile, "unix:dev");
    }
}
