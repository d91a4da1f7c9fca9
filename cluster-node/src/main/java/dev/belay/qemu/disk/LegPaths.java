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
public final class LegPaths {
    static final String SINCE = "since.json";
    static final String MARK = "mark.json";
    private static final String FILLED = "filled.json";
    static final String BASE = "base.json";
    private static final String UNUSED = "unused.json";
    private static final String FLUSHES = "flushes";
    static final String SET_BACK = "was-set-back";

    private static final String LEG = ".raw";
    private static final String UNFINISHED = ".new";
    private static final String ASIDE = ".before-";
    private static final String OF = ".of-";
    private static final String EARLIER_CLUSTER = ASIDE + "this-cluster";

    private final Path root;

    public LegPaths(QemuSettings settings) {
        root = settings.disksDir().resolve("legs");
    }

    public Path root() {
        return root;
    }

    Path folder(VmName vm) {
        return root.resolve(vm.value());
    }

    Path leg(VmName vm, DiskSpec disk) {
        return leg(vm, disk.name());
    }

    Path leg(VmName vm, String disk) {
        return leg(folder(vm), disk);
    }

    static Path leg(Path folder, String disk) {
        return folder.resolve(disk + LEG);
    }

    /** Where a primary counts its flushes of these disks. */
    public Path flushCounter(VmName vm) {
        return folder(vm).resolve(FLUSHES);
    }

    /** What a secondary's guest wrote since the last checkpoint. */
    public Path active(VmName vm, DiskSpec disk, Epoch epoch) {
        return active(vm, disk.name(), epoch);
    }

    Path active(VmName vm, String disk, Epoch epoch) {
        return folder(vm).resolve(disk + ".active." + epoch + ".qcow2");
    }

    /** What stood where its primary wrote since the last checkpoint. */
    public Path hidden(VmName vm, DiskSpec disk, Epoch epoch) {
        return hidden(vm, disk.name(), epoch);
    }

    Path hidden(VmName vm, String disk, Epoch epoch) {
        return folder(vm).resolve(disk + ".hidden." + epoch + ".qcow2");
    }

    /** Whether it lies where a new VM's disks will. */
    public boolean isKept(VmName vm, Path file) {
        return file.normalize().startsWith(folder(vm));
    }

    /** Why a leg alone is not the disk; absent when each is. */
    Path markFile(VmName vm) {
        return folder(vm).resolve(MARK);
    }

    /** The epoch at which this VM first had something here; written before anything else is. */
    Path sinceFile(VmName vm) {
        return folder(vm).resolve(SINCE);
    }

    /** Which secondary's legs were whole disks last; outlasts all marks. */
    Path filledFile(VmName vm) {
        return folder(vm).resolve(FILLED);
    }

    /** That these legs are untouched since; absent once anybody may write to them. */
    Path baseFile(VmName vm) {
        return folder(vm).resolve(BASE);
    }

    /** That these legs are older than the journal knows, as this server was set back. */
    Path setBackFile(VmName vm) {
        return folder(vm).resolve(SET_BACK);
    }

    /** Disks that the VM got later, made for a start whose guest has not run. */
    Path unusedFile(VmName vm) {
        return folder(vm).resolve(UNUSED);
    }

    /** Where disks of an earlier VM of that name go when one begins here at {@code epoch}. */
    Path aside(VmName vm, Epoch epoch) {
        return root.resolve(vm + ASIDE + epoch);
    }

    /** A free place for what a VM of that name left in an earlier cluster. */
    Path ofEarlierCluster(VmName vm) {
        return IntStream.iterate(1, k -> k + 1)
                .mapToObj(k -> root.resolve(vm + EARLIER_CLUSTER + "-" + k))
                .filter(folder -> !Files.exists(folder))
                .findFirst()
                .orElseThrow();
    }

    boolean isOfEarlierCluster(VmName vm, Path folder) {
        return folder.getFileName().toString().startsWith(vm + EARLIER_CLUSTER);
    }

    /** Where disks of an {@code other} VM lie for a moment, on their way to this one. */
    Path coming(VmName vm, Epoch epoch, VmName other) {
        return root.resolve(vm + ASIDE + epoch + OF + other);
    }

    /** A folder that was left there by a start of this VM, which began after {@code before}. */
    Optional<Path> comingSince(VmName vm, Epoch before, VmName other) throws IOException {
        var name =
                Pattern.compile(
                        Pattern.quote(vm + ASIDE) + "e([0-9]{1,18})" + Pattern.quote(OF + other));
        return asides(vm).stream()
                .filter(folder -> {
                    var epoch = name.matcher(folder.getFileName().toString());
                    return epoch.matches() && Long.parseLong(epoch.group(1)) > before.value();
                })
                .findFirst();
    }

    /** All that lie where the legs are, also those that are nobody's. */
    List<Path> folders() throws IOException {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var files = Files.list(root)) {
            return files.filter(Files::isDirectory).sorted().toList();
        }
    }

    /** Whose such a folder is, also one that was set aside; empty: nobody's. */
    Optional<VmName> vmOf(Path folder) {
        var name = folder.getFileName().toString();
        int end = name.indexOf(ASIDE);
        try {
            return Optional.of(new VmName(end < 0 ? name : name.substring(0, end)));
        } catch (IllegalArgumentException e) {
            // lost+found, or an administrator's copy.
            return Optional.empty();
        }
    }

    /** All such folders. */
    List<Path> asides(VmName vm) throws IOException {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (var folders = Files.list(root)) {
            return folders.filter(folder -> folder.getFileName().toString().startsWith(vm + ASIDE))
                    .sorted()
                    .toList();
        }
    }

    /** What is there of disks, whoever needs it. */
    List<String> legs(VmName vm) throws IOException {
        return legs(folder(vm));
    }

    static List<String> legs(Path folder) throws IOException {
        var names = new ArrayList<String>();
        if (Files.isDirectory(folder)) {
            try (var files = Files.newDirectoryStream(folder, "*" + LEG)) {
                for (var file : files) {
                    var name = file.getFileName().toString();
                    names.add(name.substring(0, name.length() - LEG.length()));
                }
            }
        }
        return names;
    }

    void removeOverlays(VmName vm) throws IOException {
        for (var file : overlays(folder(vm), "*")) {
            Files.deleteIfExists(file);
        }
    }

    /**
     * @param disk its name, or '*' for all
     */
    static List<Path> overlays(Path folder, String disk) throws IOException {
        var found = new ArrayList<Path>();
        try (var files = Files.newDirectoryStream(folder, disk + ".{active,hidden}.e*.qcow2")) {
            files.forEach(found::add);
        }
        return found;
    }

    /**
     * All but the disks; the mark last: a removal that was cut short is done again while it is
     * there.
     */
    static List<Path> notes(Path folder) {
        return Stream.of(BASE, FLUSHES, FILLED, UNUSED, SET_BACK, SINCE, MARK)
                .map(folder::resolve)
                .toList();
    }

    /** And the folder, unless something else is in it. */
    static void removeNotes(Path folder) throws IOException {
        for (var note : notes(folder)) {
            Files.deleteIfExists(note);
        }
        try (var left = Files.list(folder)) {
            if (left.findAny().isPresent()) {
                // Somebody else's.
                return;
            }
        }
        Files.delete(folder);
    }

    /** Where a leg is made: it gets its name once it is whole. */
    static Path unfinished(Path leg) {
        return leg.resolveSibling(leg.getFileName() + UNFINISHED);
    }

    static void removeUnfinished(Path folder) throws IOException {
        try (var files = Files.newDirectoryStream(folder, "*" + LEG + UNFINISHED)) {
            for (var file : files) {
                Files.deleteIfExists(file);
            }
        }
    }
}
