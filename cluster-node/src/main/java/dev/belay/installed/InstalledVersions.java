package dev.belay.installed;

import dev.belay.cluster.ClusterVersion;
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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * The folder in which a Debian package keeps each version of Belay that it ever brought, as long as
 * something may run from it: {@code run/VERSION}, which never changes. Links name three of them.
 */
public final class InstalledVersions {
    private static final String RUN_DIRECTORY = "run";

    /** What a packaged QEMU is to the kernel, as it brings its own libraries. */
    private static final String QEMU_LOADER = "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2";

    private final Path home;

    /** What nobody wanted at the last look. */
    private Set<Path> deletionCandidates = Set.of();

    public InstalledVersions(Path home) {
        this.home = home;
    }

    /** What a link leads to. */
    public enum Link {
        /** The version in which this machine's node starts. */
        CURRENT,
        /** The version that was installed last. */
        NEWEST,
        /** The version that ran when the newest was installed. */
        PREVIOUS
    }

    /**
     * A version of Belay.
     *
     * @param name as its package is called
     * @param directory its real path, by which everything of it is started
     * @param maxClusterVersion the newest cluster version that it understands
     */
    public record Version(String name, Path directory, int maxClusterVersion) {}

    /** Those among which this program is; empty: no Debian package brought it. */
    public static Optional<InstalledVersions> detect() {
        return Optional.ofNullable(System.getProperty("belay.root"))
                .map(root -> Path.of(root).getParent())
                .filter(runDirectory -> runDirectory.endsWith(RUN_DIRECTORY))
                .map(runDirectory -> new InstalledVersions(Objects.requireNonNull(runDirectory.getParent())))
                .filter(versions -> versions.get(Link.NEWEST).isPresent());
    }

    /** Empty: there is none, or it is gone. */
    public Optional<Version> get(Link link) {
        try {
            return Optional.of(read(pathOf(link).toRealPath()));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static Version read(Path directory) throws IOException {
        var maxClusterVersionFile = directory.resolve("speaks");
        return new Version(
                String.valueOf(directory.getFileName()),
                directory,
                Files.exists(maxClusterVersionFile)
                        ? Integer.parseInt(Files.readString(maxClusterVersionFile).strip())
                        : ClusterVersion.FIRST);
    }

    /** Lets this machine's node start in that version from now on. */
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
     * Deletes versions from which nothing runs, unless a node may start in one. A package that is
     * being installed has no link to its version for a moment: so only what was unwanted at the
     * last look, too, is deleted.
     *
     * @param clusterVersion a node does not start in a version that does not understand it
     * @param isQemuNeeded whether a VM may still want to run in this build of QEMU
     * @return what was deleted
     */
    public List<String> deleteUnused(int clusterVersion, Predicate<String> isQemuNeeded) throws IOException {
        var startableVersions =
                Stream.of(Link.values())
                        .flatMap(link -> get(link).stream())
                        .filter(version -> version.maxClusterVersion() >= clusterVersion)
                        .map(Version::directory)
                        .toList();
        var runningFileKeys = runningFileKeys();
        var deleted = new ArrayList<String>();
        var candidates = new HashSet<Path>();
        // A QEMU that versions share goes after the last of them.
        for (var glob : List.of("[0-9]*", "qemu-*")) {
            for (var directory : listDirectories(glob)) {
                if (!startableVersions.contains(directory)
                        && !isReferencedQemu(directory)
                        && !isQemuNeeded.test(
                                String.valueOf(directory.getFileName()).replaceFirst("^qemu-", ""))
                        && executableFileKeys(directory).noneMatch(runningFileKeys::contains)) {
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
        try (var entries = Files.newDirectoryStream(home.resolve(RUN_DIRECTORY).toRealPath(), glob)) {
            return StreamSupport.stream(entries.spliterator(), false).toList();
        }
    }

    /** Whether it is the QEMU of a version that is there. */
    private boolean isReferencedQemu(Path directory) throws IOException {
        for (var version : listDirectories("[0-9]*")) {
            var qemu = version.resolve("qemu");
            if (Files.exists(qemu) && Files.isSameFile(qemu, directory)) {
                return true;
            }
        }
        return false;
    }

    /** The files of all programs that run, whatever they are called now. */
    private static Set<Object> runningFileKeys() throws IOException {
        try (var processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            return StreamSupport.stream(processes.spliterator(), false)
                    .flatMap(process -> fileKey(process.resolve("exe")))
                    .collect(Collectors.toSet());
        }
    }

    /** The programs of a version, or of a QEMU, that run for long. */
    private static Stream<Object> executableFileKeys(Path directory) {
        // A QEMU that is only linked there stays without that version.
        var qemuPrefix = Files.isSymbolicLink(directory.resolve("qemu")) ? "" : "qemu/";
        return Stream.of("java/bin/java", "leash", qemuPrefix + QEMU_LOADER, QEMU_LOADER)
                .flatMap(program -> fileKey(directory.resolve(program)));
    }

    private static Stream<Object> fileKey(Path file) {
        try {
            return Stream.ofNullable(
                    Files.readAttributes(file, BasicFileAttributes.class).fileKey());
        } catch (IOException e) {
            return Stream.empty(); // There is none, or its process has just ended.
        }
    }

    private static void delete(Path directory) throws IOException {
        // First it gets a name by which nobody finds it half deleted.
        var renamed = directory.resolveSibling(".going-" + directory.getFileName());
        Files.move(directory, renamed, StandardCopyOption.ATOMIC_MOVE);
        Directories.delete(renamed);
    }

    /** What the first package ran from has links in its old places for as long as it is there. */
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
