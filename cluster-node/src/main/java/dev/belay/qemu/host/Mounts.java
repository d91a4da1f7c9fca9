package dev.belay.qemu.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The disks that this machine is to mount, and those that it has.
 *
 * @param expected where /etc/fstab mounts one
 * @param mounted where one is mounted now
 */
public record Mounts(List<Path> expected, Set<Path> mounted) {
    private static final int OPTIONS_COLUMN = 3;
    private static final Path FSTAB = Path.of("/etc/fstab");
    private static final Path PROC_MOUNTS = Path.of("/proc/self/mounts");

    public static Mounts read() {
        return of(readLines(FSTAB), readLines(PROC_MOUNTS));
    }

    /** What this machine was to mount then, and what it has now. */
    public Mounts refresh() {
        return new Mounts(expected, parseMountPoints(readLines(PROC_MOUNTS)));
    }

    private static List<String> readLines(Path file) {
        try {
            // A name in another encoding must not hide the others.
            return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).lines().toList();
        } catch (IOException _) {
            return List.of();
        }
    }

    /**
     * @param fstabLines lines as in fstab(5)
     * @param mountLines the same for what is mounted
     */
    public static Mounts of(List<String> fstabLines, List<String> mountLines) {
        return new Mounts(
                fstabLines.stream().flatMap(line -> parseMountPoint(line).stream()).toList(), parseMountPoints(mountLines));
    }

    private static Set<Path> parseMountPoints(List<String> lines) {
        return lines.stream()
                .flatMap(line -> parseMountPoint(line).stream())
                .collect(Collectors.toUnmodifiableSet());
    }

    private static Optional<Path> parseMountPoint(String line) {
        var columns = line.strip().split("\\s+");
        boolean isNoAuto =
                columns.length > OPTIONS_COLUMN && List.of(columns[OPTIONS_COLUMN].split(",")).contains("noauto");
        return columns.length > 1
                        && !columns[0].startsWith("#")
                        && columns[1].startsWith("/")
                        && !isNoAuto
                ? Optional.of(Path.of(columns[1].replace("\\040", " ")).normalize())
                : Optional.empty();
    }

    /** Where a disk should be mounted that is to hold this folder; empty: none is missing. */
    public Optional<Path> findMissingMount(Path directory) {
        if (mounted.isEmpty()) {
            // It is not known.
            return Optional.empty();
        }
        return expected.stream()
                .filter(directory::startsWith)
                .max(Comparator.comparingInt(Path::getNameCount))
                .filter(mount -> !mounted.contains(mount) && !mounted.contains(realPath(mount)));
    }

    /** The kernel tells where a disk is mounted without symbolic links. */
    private static Path realPath(Path mount) {
        try {
            return mount.toRealPath();
        } catch (IOException _) {
            return mount;
        }
    }
}
