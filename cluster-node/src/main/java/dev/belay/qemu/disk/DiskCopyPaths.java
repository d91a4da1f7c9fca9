package dev.belay.qemu.disk;

import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Where this server's legs of MIRRORED disks lie, and what belongs to them. */
public final class DiskCopyPaths {
    static final String FIRST_EPOCH_FILE = "since.json";
    static final String MARKER_FILE = "mark.json";
    private static final String SYNCED_EPOCH_FILE = "filled.json";
    static final String BASE_FILE = "base.json";
    private static final String UNUSED_DISKS_FILE = "unused.json";
    private static final String FLUSH_COUNTER_FILE = "flushes";
    static final String ROLLBACK_FILE = "was-set-back";

    private static final String COPY_SUFFIX = ".raw";
    private static final String PARTIAL_SUFFIX = ".new";
    private static final String SET_ASIDE_INFIX = ".before-";
    private static final String ORIGIN_INFIX = ".of-";
    private static final String PREVIOUS_CLUSTER_INFIX = SET_ASIDE_INFIX + "this-cluster";

    private final Path root;

    public DiskCopyPaths(QemuSettings settings) {
        root = settings.disksDir().resolve("legs");
    }

    public Path root() {
        return root;
    }

    Path directory(VmName vm) {
        return root.resolve(vm.value());
    }

    Path copyFile(VmName vm, DiskSpec disk) {
        return copyFile(vm, disk.name());
    }

    Path copyFile(VmName vm, String disk) {
        return copyFile(directory(vm), disk);
    }

    static Path copyFile(Path directory, String disk) {
        return directory.resolve(disk + COPY_SUFFIX);
    }

    /** Where a primary counts its flushes of these disks. */
    public Path flushCounter(VmName vm) {
        return directory(vm).resolve(FLUSH_COUNTER_FILE);
    }

    /** What a secondary's guest wrote since the last checkpoint. */
    public Path activeOverlay(VmName vm, DiskSpec disk, Epoch epoch) {
        return activeOverlay(vm, disk.name(), epoch);
    }

    Path activeOverlay(VmName vm, String disk, Epoch epoch) {
        return directory(vm).resolve(disk + ".active." + epoch + ".qcow2");
    }

    /** What stood where its primary wrote since the last checkpoint. */
    public Path hiddenOverlay(VmName vm, DiskSpec disk, Epoch epoch) {
        return hiddenOverlay(vm, disk.name(), epoch);
    }

    Path hiddenOverlay(VmName vm, String disk, Epoch epoch) {
        return directory(vm).resolve(disk + ".hidden." + epoch + ".qcow2");
    }

    /** Whether it lies where a new VM's disks will. */
    public boolean isInVmDirectory(VmName vm, Path file) {
        return file.normalize().startsWith(directory(vm));
    }

    /** Why a leg alone is not the disk; absent when each is. */
    Path markerFile(VmName vm) {
        return directory(vm).resolve(MARKER_FILE);
    }

    /** The epoch at which this VM first had something here; written before anything else is. */
    Path firstEpochFile(VmName vm) {
        return directory(vm).resolve(FIRST_EPOCH_FILE);
    }

    /** Which secondary's legs were whole disks last; outlasts all marks. */
    Path syncedEpochFile(VmName vm) {
        return directory(vm).resolve(SYNCED_EPOCH_FILE);
    }

    /** That these legs are untouched since; absent once anybody may write to them. */
    Path baseFile(VmName vm) {
        return directory(vm).resolve(BASE_FILE);
    }

    /** That these legs are older than the journal knows, as this server was set back. */
    Path rollbackFile(VmName vm) {
        return directory(vm).resolve(ROLLBACK_FILE);
    }

    /** Disks that the VM got later, made for a start whose guest has not run. */
    Path unusedDisksFile(VmName vm) {
        return directory(vm).resolve(UNUSED_DISKS_FILE);
    }

    /** Where disks of an earlier VM of that name go when one begins here at {@code epoch}. */
    Path setAsideDirectory(VmName vm, Epoch epoch) {
        return root.resolve(vm + SET_ASIDE_INFIX + epoch);
    }

    /** A free place for what a VM of that name left in an earlier cluster. */
    Path newPreviousClusterDirectory(VmName vm) {
        return IntStream.iterate(1, i -> i + 1)
                .mapToObj(i -> root.resolve(vm + PREVIOUS_CLUSTER_INFIX + "-" + i))
                .filter(directory -> !Files.exists(directory))
                .findFirst()
                .orElseThrow();
    }

    boolean isFromPreviousCluster(VmName vm, Path directory) {
        return directory.getFileName().toString().startsWith(vm + PREVIOUS_CLUSTER_INFIX);
    }

    /** Where disks of an {@code originVm} VM lie for a moment, on their way to this one. */
    Path stagingDirectory(VmName vm, Epoch epoch, VmName originVm) {
        return root.resolve(vm + SET_ASIDE_INFIX + epoch + ORIGIN_INFIX + originVm);
    }

    /** A folder that was left there by a start of this VM, which began after {@code afterEpoch}. */
    Optional<Path> findStagingDirectory(VmName vm, Epoch afterEpoch, VmName originVm) throws IOException {
        var pattern =
                Pattern.compile(
                        Pattern.quote(vm + SET_ASIDE_INFIX) + "e([0-9]{1,18})" + Pattern.quote(ORIGIN_INFIX + originVm));
        return setAsideDirectories(vm).stream()
                .filter(directory -> {
                    var matcher = pattern.matcher(directory.getFileName().toString());
                    return matcher.matches() && Long.parseLong(matcher.group(1)) > afterEpoch.value();
                })
                .findFirst();
    }

    /** All that lie where the legs are, also those that are nobody's. */
    List<Path> directories() throws IOException {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var files = Files.list(root)) {
            return files.filter(Files::isDirectory).sorted().toList();
        }
    }

    /** Whose such a folder is, also one that was set aside; empty: nobody's. */
    Optional<VmName> vmOf(Path directory) {
        var name = directory.getFileName().toString();
        int end = name.indexOf(SET_ASIDE_INFIX);
        try {
            return Optional.of(new VmName(end < 0 ? name : name.substring(0, end)));
        } catch (IllegalArgumentException e) {
            // lost+found, or an administrator's copy.
            return Optional.empty();
        }
    }

    /** All such folders. */
    List<Path> setAsideDirectories(VmName vm) throws IOException {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var directories = Files.list(root)) {
            return directories.filter(directory -> directory.getFileName().toString().startsWith(vm + SET_ASIDE_INFIX))
                    .sorted()
                    .toList();
        }
    }

    /** What is there of disks, whoever needs it. */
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
     * @param disk its name, or '*' for all
     */
    static List<Path> overlays(Path directory, String disk) throws IOException {
        var overlays = new ArrayList<Path>();
        try (var files = Files.newDirectoryStream(directory, disk + ".{active,hidden}.e*.qcow2")) {
            files.forEach(overlays::add);
        }
        return overlays;
    }

    /**
     * All but the disks; the mark last: a removal that was cut short is done again while it is
     * there.
     */
    static List<Path> metadataFiles(Path directory) {
        return Stream.of(BASE_FILE, FLUSH_COUNTER_FILE, SYNCED_EPOCH_FILE, UNUSED_DISKS_FILE, ROLLBACK_FILE, FIRST_EPOCH_FILE, MARKER_FILE)
                .map(directory::resolve)
                .toList();
    }

    /** And the folder, unless something else is in it. */
    static void removeMetadata(Path directory) throws IOException {
        for (var file : metadataFiles(directory)) {
            Files.deleteIfExists(file);
        }
        try (var remaining = Files.list(directory)) {
            if (remaining.findAny().isPresent()) {
                // Somebody else's.
                return;
            }
        }
        Files.delete(directory);
    }

    /** Where a leg is made: it gets its name once it is whole. */
    static Path partialFile(Path copyFile) {
        return copyFile.resolveSibling(copyFile.getFileName() + PARTIAL_SUFFIX);
    }

    static void removePartialFiles(Path directory) throws IOException {
        try (var files = Files.newDirectoryStream(directory, "*" + COPY_SUFFIX + PARTIAL_SUFFIX)) {
            for (var file : files) {
                Files.deleteIfExists(file);
            }
        }
    }
}
