package dev.belay.foreign.disk;

import dev.belay.config.NodeSettings;
import dev.belay.foreign.ImportOptions;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.job.StepNews;
import dev.belay.model.ServerName;
import dev.belay.os.Directories;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ImportedDisks;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Taps;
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

/** The directories of this server's imports, from their creation until no VM needs them. */
public final class Staging {
    private static final Logger log = LoggerFactory.getLogger(Staging.class);

    /** Includes the imports that wait in the queue. */
    private static final int MAX_AT_ONCE = 16;

    /** A VM whose creation timed out may still appear. */
    public static final Duration GRACE = Duration.ofMinutes(1);

    private final QemuSettings settings;
    private final BulkQueue bulk;
    private final Path root;
    private final ToLongFunction<Path> freeSpace;
    private final Set<Path> active = new HashSet<>();

    /** Only the sweeping thread uses this. */
    private final Map<Path, Long> unneededSince = new HashMap<>();

    public Staging(NodeSettings node, BulkQueue bulk) {
        this(node.qemu(), bulk, directory -> directory.toFile().getUsableSpace());
    }

    public Staging(QemuSettings settings, BulkQueue bulk, ToLongFunction<Path> freeSpace) {
        this.bulk = bulk;
        this.settings = settings;
        this.root = ImportedDisks.of(settings).root();
        this.freeSpace = freeSpace;
    }

    public QemuSettings settings() {
        return settings;
    }

    public BulkQueue bulk() {
        return bulk;
    }

    public ServerName server() {
        return new ServerName(settings.serverName());
    }

    /**
     * Reads a source on this server. Blocks.
     *
     * @param overrides paths of disks by their IDs; an empty ID stands for the only disk
     */
    public ImportPlan read(Path path, ImportOptions options, Map<String, Path> overrides)
            throws IOException {

        return ImportPlan.of(settings, path, options, overrides, Set.copyOf(Taps.bridgesForVms()));
    }

    public Monitor monitor(Path directory) {
        return new Monitor(directory, freeSpace);
    }

    /** Waits for the import's turn on this server, and then copies its disks. */
    public void copy(ImportPlan plan, Path directory, Monitor monitor, StepNews news)
            throws IOException {
        try (var _ =
                bulk.enter(
                        BulkQueue.Urgency.BACKGROUND,
                        plan.vms().getFirst().spec().priority(),
                        "imports",
                        running -> {
                            monitor.check();
                            news.waitingFor(running);
                        })) {
            news.percent(0);
            plan.copy(directory, monitor, news);
        }
    }

    /** Reserves a directory, which does not exist yet. */
    public synchronized Path reserve() {
        if (active.size() >= MAX_AT_ONCE) {
            throw new ProblemException(
                    Problem.Code.CONFLICT,
                    "Server %s already has %d running or queued imports. Nothing was changed."
                            .formatted(settings.serverName(), MAX_AT_ONCE),
                    "Try again when one has finished.");
        }
        var directory = root.resolve(UUID.randomUUID().toString());
        active.add(directory);
        return directory;
    }

    public synchronized void release(Path directory) {
        active.remove(directory);
    }

    private synchronized boolean isActive(Path directory) {
        return active.contains(directory);
    }

    /**
     * Deletes what interrupted imports left, and the links of disks that VMs have taken over.
     *
     * @param needed the files that VMs still have to start from
     */
    public void sweep(Supplier<List<String>> needed, long now) {
        if (!Files.isDirectory(root)) {
            return;
        }
        try (var directories =
                Files.newDirectoryStream(root, "????????-????-????-????-????????????")) {
            for (var directory : directories) {
                if (isActive(directory)
                        || needed.get().stream()
                                .anyMatch(file -> file.startsWith(directory + "/"))) {
                    unneededSince.remove(directory);
                } else if (now - unneededSince.computeIfAbsent(directory, _ -> now)
                        > GRACE.toNanos()) {
                    Directories.delete(directory);
                    unneededSince.remove(directory);
                    log.info("Removed {}, which no VM needs", directory);
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
