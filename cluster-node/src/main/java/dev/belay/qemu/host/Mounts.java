package dev.belay.qemu.host;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toUnmodifiableSet;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Detects file systems that should be mounted on this machine but are not.
 *
 * @param expected the mount points listed in /etc/fstab
 * @param mounted the mount points currently in use
 */
public record Mounts(List<Path> expected, Set<Path> mounted) {
    private static final int OPTIONS_COLUMN = 3;
    private static final Path FSTAB = Path.of("/etc/fstab");
    private static final Path PROC_MOUNTS = Path.of("/proc/self/mounts");

    public static Mounts read() {
        return of(readLines(FSTAB), readLines(PROC_MOUNTS));
    }

    public Mounts withCurrentMounts() {
        return new Mounts(expected, parseMountPoints(readLines(PROC_MOUNTS)));
    }

    private static List<String> readLines(Path file) {
        try {
            // Files.readAllLines would reject the whole file if a single path were not valid UTF-8.
            return new String(Files.readAllBytes(file), UTF_8).lines().toList();
        } catch (IOException _) {
            return List.of();
        }
    }

    /** Parses the expected and the current mounts, both in the format of fstab(5). */
    public static Mounts of(List<String> fstabLines, List<String> mountLines) {
        return new Mounts(
                fstabLines.stream().flatMap(line -> parseMountPoint(line).stream()).toList(),
                parseMountPoints(mountLines));
    }

    private static Set<Path> parseMountPoints(List<String> lines) {
        return lines.stream()
                .flatMap(line -> parseMountPoint(line).stream())
                .collect(toUnmodifiableSet());
    }

    private static Optional<Path> parseMountPoint(String line) {
        var columns = line.strip().split("\\s+");
        boolean isNoAuto =
                columns.length > OPTIONS_COLUMN
                        && List.of(columns[OPTIONS_COLUMN].split(",")).contains("noauto");
        return columns.length > 1
                        && !columns[0].startsWith("#")
                        && columns[1].startsWith("/")
                        && !isNoAuto
                ? Optional.of(Path.of(columns[1].replace("\\040", " ")).normalize())
                : Optional.empty();
    }

    /** Returns the directory's mount point from /etc/fstab if nothing is mounted on it. */
    public Optional<Path> findMissingMount(Path directory) {
        // If the current mounts could not be read, only the root is known to be mounted.
        return expected.stream()
                .filter(point -> point.getNameCount() > 0)
                .filter(directory::startsWith)
                .max(Comparator.comparingInt(Path::getNameCount))
                .filter(mountPoint ->
                        !mounted.contains(mountPoint) && !mounted.contains(realPath(mountPoint)));
    }

    /** Returns the result of {@link #findMissingMount} as a message with a remedy. */
    public Optional<String> describeMissingMount(Path file) {
        return findMissingMount(file)
                .map(
                        "%1$s is not mounted, although /etc/fstab lists it. Run: mount %1$s"
                                ::formatted);
    }

    /** Returns whether the directory is on a file system of its own, according to /etc/fstab. */
    public boolean expectsMountFor(Path directory) {
        return expected.stream()
                .anyMatch(point -> point.getNameCount() > 0 && directory.startsWith(point));
    }

    /** Resolves symbolic links, as the kernel does when it lists mount points. */
    private static Path realPath(Path mountPoint) {
        try {
            return mountPoint.toRealPath();
        } catch (IOException _) {
            return mountPoint;
        }
    }
}
