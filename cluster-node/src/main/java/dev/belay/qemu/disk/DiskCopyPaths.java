package dev.belay.qemu.disk;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Defines where this server stores its copies of mirrored disks (called "legs" in paths), with
 * their overlays and metadata. Each VM has one directory. If a new VM reuses the name of an earlier
 * VM, the old directory is renamed ("set aside"). An epoch is the sequence number of one running
 * instance of a VM.
 */
public final class DiskCopyPaths {
    static final String FIRST_EPOCH_FILE = "since.json";
    static final String NOT_READY_MARKER_FILE = "mark.json";
    private static final String SYNCED_EPOCH_FILE = "filled.json";
    static final String RESYNC_BASE_FILE = "base.json";
    private static final String UNUSED_DISKS_FILE = "unused.json";
    private static final String FLUSH_COUNTER_FILE = "flushes";
    static final String INTACT_DISKS_FILE = "intact";
    static final String ROLLBACK_FILE = "was-set-back";
    static final String STAMP_FILE = "stamp.json";
    static final String LAST_RESYNC_DIRECTORY = "last-resync";

    private static final String ROOT_DIRECTORY = "legs";
    private static final String COPY_SUFFIX = ".raw";
    private static final String PARTIAL_SUFFIX = ".new";
    private static final String SET_ASIDE_INFIX = ".before-";
    private static final String PREVIOUS_OWNER_INFIX = ".of-";
    private static final String PREVIOUS_CLUSTER_INFIX = SET_ASIDE_INFIX + "this-cluster";

    private static final Pattern KEPT_DIRECTORY =
            Pattern.compile(".*" + Pattern.quote(SET_ASIDE_INFIX) + "e[0-9]+-[a-z]+-[0-9]+");

    private static final Pattern STAGING_DIRECTORY =
            Pattern.compile(
                    ".*"
                            + Pattern.quote(SET_ASIDE_INFIX)
                            + "e([0-9]{1,18})"
                            + Pattern.quote(PREVIOUS_OWNER_INFIX)
                            + ".+");

    private final Path root;

    public DiskCopyPaths(QemuSettings settings) {
        root = settings.disksDir().resolve(ROOT_DIRECTORY);
    }

    static boolean hasAnyCopy(Path disksDir) {
        try (var files = Files.walk(disksDir.resolve(ROOT_DIRECTORY), 2)) {
            return files.anyMatch(
                    file -> file.toString().endsWith(COPY_SUFFIX) && Files.isRegularFile(file));
        } catch (IOException | UncheckedIOException _) {
            return false;
        }
    }

    public Path root() {
        return root;
    }

    Path directory(VmName vm) {
        return root.resolve(vm.value());
    }

    public Path diskFile(VmName vm, DiskSpec disk) {
        return diskFile(vm, disk.name());
    }

    Path diskFile(VmName vm, String disk) {
        return diskFile(directory(vm), disk);
    }

    static Path diskFile(Path directory, String disk) {
        return directory.resolve(disk + COPY_SUFFIX);
    }

    public ChangeMap changeMap(VmName vm, DiskSpec disk) {
        return ChangeMap.of(diskFile(vm, disk));
    }

    /** Returns the file that {@link IntactDisks} describes. */
    public Path intactDisksFile(VmName vm) {
        return directory(vm).resolve(INTACT_DISKS_FILE);
    }

    /** Returns the file that counts how often the primary has flushed these disks. */
    public Path flushCounter(VmName vm) {
        return directory(vm).resolve(FLUSH_COUNTER_FILE);
    }

    /**
     * Returns the overlay that holds a lockstep secondary's own writes since the last checkpoint.
     */
    public Path activeOverlay(VmName vm, DiskSpec disk, Epoch epoch) {
        return activeOverlay(vm, disk.name(), epoch);
    }

    Path activeOverlay(VmName vm, String disk, Epoch epoch) {
        return directory(vm).resolve(disk + ".active." + epoch + ".qcow2");
    }

    /**
     * Returns the overlay that preserves the disk's state at the last lockstep checkpoint. Each
     * block is saved there before the primary overwrites it.
     */
    public Path hiddenOverlay(VmName vm, DiskSpec disk, Epoch epoch) {
        return hiddenOverlay(vm, disk.name(), epoch);
    }

    Path hiddenOverlay(VmName vm, String disk, Epoch epoch) {
        return directory(vm).resolve(disk + ".hidden." + epoch + ".qcow2");
    }

    public boolean isInVmDirectory(VmName vm, Path file) {
        return file.normalize().startsWith(directory(vm));
    }

    /**
     * Returns the file that records why the copies are not ready for use. It is absent if they are
     * ready.
     */
    Path notReadyMarkerFile(VmName vm) {
        return directory(vm).resolve(NOT_READY_MARKER_FILE);
    }

    /**
     * Returns the file that records the VM's first epoch on this server. This file is written
     * before the VM's other files.
     */
    Path firstEpochFile(VmName vm) {
        return directory(vm).resolve(FIRST_EPOCH_FILE);
    }

    /**
     * Returns the file that records the epoch of the last completed sync. Unlike the not-ready
     * marker, it outlives the sync.
     */
    Path syncedEpochFile(VmName vm) {
        return directory(vm).resolve(SYNCED_EPOCH_FILE);
    }

    /**
     * Returns the file that records which epoch's data the copies hold. The file is deleted before
     * another instance of the VM can write to the copies.
     */
    Path resyncBaseFile(VmName vm) {
        return directory(vm).resolve(RESYNC_BASE_FILE);
    }

    /**
     * Returns the file that marks the copies as outdated after this server was restored from a
     * backup or snapshot.
     */
    Path rollbackFile(VmName vm) {
        return directory(vm).resolve(ROLLBACK_FILE);
    }

    /**
     * Returns the file that lists the newly added disks. A disk stays listed until the guest first
     * runs with it.
     */
    Path unusedDisksFile(VmName vm) {
        return directory(vm).resolve(UNUSED_DISKS_FILE);
    }

    /**
     * Returns an unused path into which an earlier VM's disks are set aside.
     *
     * @param epoch the epoch of the new VM that reuses the name
     */
    Path setAsideDirectory(VmName vm, Epoch epoch) {
        return IntStream.iterate(1, i -> i + 1)
                .mapToObj(i -> root.resolve(vm + SET_ASIDE_INFIX + epoch + (i == 1 ? "" : "-" + i)))
                .filter(directory -> !Files.exists(directory))
                .findFirst()
                .orElseThrow();
    }

    /** Returns an unused path for {@link KeptCopies}. The label is one word. */
    Path keptDirectory(VmName vm, Epoch epoch, String label) {
        return IntStream.iterate(1, i -> i + 1)
                .mapToObj(i -> root.resolve(vm + SET_ASIDE_INFIX + epoch + "-" + label + "-" + i))
                .filter(directory -> !Files.exists(directory))
                .findFirst()
                .orElseThrow();
    }

    static boolean isKeptDirectory(Path directory) {
        return KEPT_DIRECTORY.matcher(directory.getFileName().toString()).matches();
    }

    /**
     * Returns an unused path for setting aside a VM's disks after this server has left its cluster.
     */
    Path directoryForPreviousCluster(VmName vm) {
        return IntStream.iterate(1, i -> i + 1)
                .mapToObj(i -> root.resolve(vm + PREVIOUS_CLUSTER_INFIX + "-" + i))
                .filter(directory -> !Files.exists(directory))
                .findFirst()
                .orElseThrow();
    }

    boolean isFromPreviousCluster(VmName vm, Path directory) {
        return directory.getFileName().toString().startsWith(vm + PREVIOUS_CLUSTER_INFIX);
    }

    /**
     * Returns the temporary directory that is used while {@code vm} inherits another VM's disks.
     */
    Path stagingDirectory(VmName vm, Epoch epoch, VmName previousOwner) {
        return root.resolve(vm + SET_ASIDE_INFIX + epoch + PREVIOUS_OWNER_INFIX + previousOwner);
    }

    /** Returns the epoch of a {@link #stagingDirectory}, or empty for any other directory. */
    static Optional<Epoch> stagingEpoch(Path directory) {
        var matcher = STAGING_DIRECTORY.matcher(directory.getFileName().toString());
        return matcher.matches()
                ? Optional.of(new Epoch(Long.parseLong(matcher.group(1))))
                : Optional.empty();
    }

    /** Lists all directories under the root, including those that belong to no VM. */
    List<Path> directories() throws IOException {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var files = Files.list(root)) {
            return files.filter(Files::isDirectory).sorted().toList();
        }
    }

    /** Returns the VM to which a current or set-aside directory belongs, if any. */
    Optional<VmName> vmOf(Path directory) {
        var name = directory.getFileName().toString();
        int end = name.indexOf(SET_ASIDE_INFIX);
        try {
            return Optional.of(new VmName(end < 0 ? name : name.substring(0, end)));
        } catch (IllegalArgumentException e) {
            // Not a VM name: for example lost+found, or a directory that an administrator created.
            return Optional.empty();
        }
    }

    List<Path> setAsideDirectories(VmName vm) throws IOException {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var directories = Files.list(root)) {
            return directories
                    .filter(directory ->
                            directory.getFileName().toString().startsWith(vm + SET_ASIDE_INFIX))
                    .sorted()
                    .toList();
        }
    }

    /**
     * Lists the disks that have a copy in the VM's directory, whether or not they are still
     * attached.
     */
    List<String> diskNames(VmName vm) throws IOException {
        return diskNames(directory(vm));
    }

    static List<String> diskNames(Path directory) throws IOException {
        var names = new ArrayList<String>();
        if (Files.isDirectory(directory)) {
            try (var files = Files.newDirectoryStream(directory, "*" + COPY_SUFFIX)) {
                for (var file : files) {
                    var name = file.getFileName().toString();
                    names.add(name.substring(0, name.length() - COPY_SUFFIX.length()));
                }
            }
        }
        return names;
    }

    void removeOverlays(VmName vm) throws IOException {
        for (var file : overlays(directory(vm), "*")) {
            Files.deleteIfExists(file);
        }
    }

    /**
     * Lists a disk's overlay files.
     *
     * @param disk the disk's name, or '*' for all disks
     */
    static List<Path> overlays(Path directory, String disk) throws IOException {
        var overlays = new ArrayList<Path>();
        try (var files = Files.newDirectoryStream(directory, disk + ".{active,hidden}.e*.qcow2")) {
            files.forEach(overlays::add);
        }
        return overlays;
    }

    /**
     * Returns the metadata files in deletion order. The not-ready marker comes last, because an
     * interrupted removal is retried only if that marker still exists.
     */
    static List<Path> metadataFiles(Path directory) {
        return Stream.of(
                        RESYNC_BASE_FILE,
                        FLUSH_COUNTER_FILE,
                        INTACT_DISKS_FILE,
                        SYNCED_EPOCH_FILE,
                        UNUSED_DISKS_FILE,
                        ROLLBACK_FILE,
                        FIRST_EPOCH_FILE,
                        NOT_READY_MARKER_FILE)
                .map(directory::resolve)
                .toList();
    }

    /** Deletes the metadata files, and the directory if it is then empty. */
    static void removeMetadata(Path directory) throws IOException {
        try (var changeMaps =
                Files.newDirectoryStream(directory, "*" + COPY_SUFFIX + ".{changes,closed}")) {
            for (var file : changeMaps) {
                Files.deleteIfExists(file);
            }
        }
        SavedSectors.delete(directory.resolve(LAST_RESYNC_DIRECTORY));
        Files.deleteIfExists(directory.resolve(STAMP_FILE));
        for (var file : metadataFiles(directory)) {
            Files.deleteIfExists(file);
        }
        try (var remaining = Files.list(directory)) {
            if (remaining.findAny().isPresent()) {
                // Leave unknown files alone.
                return;
            }
        }
        Files.delete(directory);
    }

    /** Returns the temporary path under which a copy is written until it is complete. */
    static Path partialFile(Path diskFile) {
        return diskFile.resolveSibling(diskFile.getFileName() + PARTIAL_SUFFIX);
    }

    static void removePartialFiles(Path directory) throws IOException {
        try (var files = Files.newDirectoryStream(directory, "*" + COPY_SUFFIX + PARTIAL_SUFFIX)) {
            for (var file : files) {
                Files.deleteIfExists(file);
            }
        }
    }
}
