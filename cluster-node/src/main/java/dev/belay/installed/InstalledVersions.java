package dev.belay.installed;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.version.ClusterVersion;
import dev.belay.os.Directories;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * Manages the Belay versions that the Debian package installs side by side. Each version has an
 * immutable directory {@code run/VERSION}, which is kept while any process may run from it. Three
 * symbolic links select versions; see {@link Link}.
 */
public final class InstalledVersions {
    private static final String RUN_DIRECTORY = "run";

    /**
     * The packaged QEMU is launched through its own dynamic loader, so /proc reports the loader as
     * the process's executable.
     */
    private static final String QEMU_LOADER = "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2";

    private final Path home;

    /** The directories that the previous cleanup found to be unused. */
    private Set<Path> deletionCandidates = Set.of();

    public InstalledVersions(Path home) {
        this.home = home;
    }

    /** The symbolic links that point to a version. */
    public enum Link {
        /** The version that the local node uses when it starts. */
        CURRENT,
        /** The most recently installed version. */
        NEWEST,
        /** The version that was running when {@link #NEWEST} was installed. */
        PREVIOUS
    }

    /**
     * An installed version of Belay.
     *
     * @param name the package version
     * @param directory the real path of the version's directory, without symbolic links
     * @param maxClusterVersion the highest supported cluster version (the feature level that all
     *     nodes share)
     */
    public record Version(String name, Path directory, int maxClusterVersion) {}

    /**
     * Returns this process's installation, or empty if Belay was not installed from the Debian
     * package.
     */
    public static Optional<InstalledVersions> detect() {
        return Optional.ofNullable(System.getProperty("belay.root"))
                .map(root -> Path.of(root).getParent())
                .filter(runDirectory -> runDirectory.endsWith(RUN_DIRECTORY))
                .map(runDirectory ->
                        new InstalledVersions(Objects.requireNonNull(runDirectory.getParent())))
                .filter(versions -> versions.get(Link.NEWEST).isPresent());
    }

    /** Returns the link's target, or empty if the link or its target is missing. */
    public Optional<Version> get(Link link) {
        try {
            return Optional.of(readVersion(pathOf(link).toRealPath()));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /**
     * Reads a version's directory. The file named "speaks" holds the highest supported cluster
     * version.
     */
    private static Version readVersion(Path directory) throws IOException {
        var maxClusterVersionFile = directory.resolve("speaks");
        return new Version(
                String.valueOf(directory.getFileName()),
                directory,
                Files.exists(maxClusterVersionFile)
                        ? Integer.parseInt(Files.readString(maxClusterVersionFile).strip())
                        : ClusterVersion.FIRST);
    }

    /** Atomically selects the version for future starts of the local node. */
    public void setCurrent(Version version) {
        var tempLink = home.resolve("current.new");
        try {
            Files.deleteIfExists(tempLink);
            Files.createSymbolicLink(tempLink, home.relativize(version.directory()));
            Files.move(tempLink, pathOf(Link.CURRENT), StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Deletes unused Belay versions and QEMU builds. A version is in use if a process runs from it,
     * or if it has a {@link Link} and supports the cluster version.
     *
     * <p>A directory is deleted only if two consecutive calls find it unused, because a version
     * briefly has no link while it is being installed.
     *
     * @param isQemuNeeded tests whether a VM may still need the named QEMU build
     * @return the names of the deleted directories
     */
    public List<String> deleteUnused(int clusterVersion, Predicate<String> isQemuNeeded)
            throws IOException {
        var startableVersions =
                Stream.of(Link.values())
                        .flatMap(link -> get(link).stream())
                        .filter(version -> version.maxClusterVersion() >= clusterVersion)
                        .map(Version::directory)
                        .toList();
        var runningExecutableKeys = runningExecutableKeys();
        var deleted = new ArrayList<String>();
        var candidates = new HashSet<Path>();
        // Handle Belay versions first. A shared QEMU build can be deleted only when no version
        // refers to it.
        for (var glob : List.of("[0-9]*", "qemu-*")) {
            for (var directory : listDirectories(glob)) {
                if (!startableVersions.contains(directory)
                        && !isQemuOfInstalledVersion(directory)
                        && !isQemuNeeded.test(
                                String.valueOf(directory.getFileName()).replaceFirst("^qemu-", ""))
                        && executableFileKeys(directory)
                                .noneMatch(runningExecutableKeys::contains)) {
                    if (deletionCandidates.contains(directory)) {
                        delete(directory);
                        deleted.add(String.valueOf(directory.getFileName()));
                    } else {
                        candidates.add(directory);
                    }
                }
            }
        }
        deletionCandidates = candidates;
        deleteDanglingLinks();
        return deleted;
    }

    private List<Path> listDirectories(String glob) throws IOException {
        try (var entries =
                Files.newDirectoryStream(home.resolve(RUN_DIRECTORY).toRealPath(), glob)) {
            return StreamSupport.stream(entries.spliterator(), false).toList();
        }
    }

    private boolean isQemuOfInstalledVersion(Path directory) throws IOException {
        for (var version : listDirectories("[0-9]*")) {
            var qemu = version.resolve("qemu");
            if (Files.exists(qemu) && Files.isSameFile(qemu, directory)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns the file keys (device and inode) of all running executables. Unlike paths, keys
     * survive renaming.
     */
    private static Set<Object> runningExecutableKeys() throws IOException {
        try (var processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            return StreamSupport.stream(processes.spliterator(), false)
                    .flatMap(process -> fileKey(process.resolve("exe")))
                    .collect(toSet());
        }
    }

    /**
     * Returns the file keys of the long-running programs in a version or QEMU directory: Java, the
     * watchdog ("leash") and QEMU.
     */
    private static Stream<Object> executableFileKeys(Path directory) {
        // Ignore QEMU if "qemu" is a link to a shared build. Deleting this version leaves that
        // build in place.
        var qemuPrefix = Files.isSymbolicLink(directory.resolve("qemu")) ? "" : "qemu/";
        return Stream.of("java/bin/java", "leash", qemuPrefix + QEMU_LOADER, QEMU_LOADER)
                .flatMap(program -> fileKey(directory.resolve(program)));
    }

    private static Stream<Object> fileKey(Path file) {
        try {
            return Stream.ofNullable(
                    Files.readAttributes(file, BasicFileAttributes.class).fileKey());
        } catch (IOException e) {
            return Stream.empty(); // The file does not exist, or its process has just exited.
        }
    }

    private static void delete(Path directory) throws IOException {
        // Rename first, so that a partially deleted version is never visible.
        var renamed = directory.resolveSibling(".going-" + directory.getFileName());
        Files.move(directory, renamed, StandardCopyOption.ATOMIC_MOVE);
        Directories.delete(renamed);
    }

    /**
     * Deletes dangling links, such as those kept for compatibility with the file layout of the
     * first release.
     */
    private void deleteDanglingLinks() throws IOException {
        try (var entries = Files.newDirectoryStream(home, Files::isSymbolicLink)) {
            for (var link : entries) {
                if (Files.notExists(link)) {
                    Files.delete(link);
                }
            }
        }
    }

    private Path pathOf(Link link) {
        return home.resolve(
                switch (link) {
                    case CURRENT -> "current";
                    case NEWEST -> "newest";
                    case PREVIOUS -> "previous";
                });
    }
}
