package dev.belay.qemu.backup;

import dev.belay.model.VmName;
import dev.belay.replica.DurableFile;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Where one backup lies. While it is made its folder has another name, so that each that one finds
 * is whole.
 *
 * @param whole its place when it is done
 */
record BackupFolder(VmName vm, Path whole) {
    private static final String SPECIFICATION = "vm.json";
    private static final String UNFINISHED = ".unfinished";
    private static final Duration DEAD_AFTER = Duration.ofHours(12);
    private static final String TIME = "-\\d{8}-\\d{6}";

    /** Fails with what is wrong with the place, and what to do. */
    void make() throws IOException {
        var around = around();
        if (!whole.isAbsolute() || !Files.isDirectory(around)) {
            throw refusal("there is no folder " + around, "Make or mount it there");
        }
        if (!Files.isWritable(around)) {
            throw refusal("nobody can write into " + around, "Name another folder");
        }
        if (Files.exists(whole)) {
            throw refusal(whole + " is there already", "Try again in a second");
        }
        removeUnfinished();
        Files.createDirectory(
                unfinished(),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    private Path around() {
        var around = whole.getParent();
        return around == null ? Path.of("/") : around;
    }

    private static HypervisorException refusal(String why, String remedy) {
        return new HypervisorException("%s. %s.".formatted(why, remedy), true);
    }

    /**
     * What other tries of this VM left when their servers died. Another server may be making one
     * just now, from the VM's other copy: that one is written to all the time.
     */
    private void removeUnfinished() throws IOException {
        for (var left : siblings(Pattern.quote(vm.value()) + TIME + Pattern.quote(UNFINISHED))) {
            if (lastWritten(left).plus(DEAD_AFTER).isBefore(Instant.now())) {
                remove(left);
            }
        }
    }

    private static Instant lastWritten(Path folder) throws IOException {
        var last = Files.getLastModifiedTime(folder).toInstant();
        try (var files = Files.list(folder)) {
            for (var file : files.toList()) {
                var written = Files.getLastModifiedTime(file).toInstant();
                last = written.isAfter(last) ? written : last;
            }
        }
        return last;
    }

    Path unfinished() {
        return unfinished(whole);
    }

    private static Path unfinished(Path folder) {
        return folder.resolveSibling(folder.getFileName() + UNFINISHED);
    }

    Path disk(String name) {
        return unfinished().resolve(name + ".qcow2");
    }

    /** From here on it counts as a backup, also after a power cut: older ones may go then. */
    void finish(String specification) throws IOException {
        Files.writeString(unfinished().resolve(SPECIFICATION), specification);
        try (var files = Files.list(unfinished())) {
            for (var file : files.toList()) {
                DurableFile.force(file);
            }
        }
        DurableFile.force(unfinished());
        Files.move(unfinished(), whole, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(around());
    }

    /**
     * Removes the oldest whole backups of this VM in the same folder, until so many are left.
     *
     * @param needed folders of which a VM has images: they are passed over, by whatever link they
     *     are named
     */
    void keepOnly(int newest, Set<String> needed) throws IOException {
        var spared =
                needed.stream().map(Path::of).map(BackupFolder::real).collect(Collectors.toSet());
        var all =
                siblings(Pattern.quote(vm.value()) + TIME).stream()
                        .filter(folder -> Files.exists(folder.resolve(SPECIFICATION)))
                        .filter(folder -> !spared.contains(real(folder)))
                        .toList();
        for (var old : all.subList(0, Math.max(0, all.size() - newest))) {
            // Half of one would look whole, if this process ended now.
            remove(Files.move(old, unfinished(old), StandardCopyOption.ATOMIC_MOVE));
        }
    }

    private static Path real(Path folder) {
        try {
            return folder.toRealPath();
        } catch (IOException _) {
            // A VM's image need not be on this server.
            return folder;
        }
    }

    /** The oldest first, as their names have the time. */
    private List<Path> siblings(String named) throws IOException {
        try (var files = Files.list(around())) {
            return files.filter(Files::isDirectory)
                    .filter(folder -> folder.getFileName().toString().matches(named))
                    .sorted(Comparator.comparing(folder -> folder.getFileName().toString()))
                    .toList();
        }
    }

    /** Removes what was made, unless it is whole. */
    void giveUp() throws IOException {
        remove(unfinished());
    }

    private static void remove(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) {
            return;
        }
        try (var files = Files.list(folder)) {
            for (var file : files.toList()) {
                Files.delete(file);
            }
        }
        Files.delete(folder);
    }
}
