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
    private static final String RUN = "run";

    /** What a packaged QEMU is to the kernel, as it brings its own libraries. */
    private static final String LOADER = "usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2";

    private final Path home;

    /** What nobody wanted at the last look. */
    private Set<Path> unwanted = Set.of();

    public InstalledVersions(Path home) {
        this.home = home;
    }

    /** What a link leads to. */
    public enum Which {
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
     * @param folder its real path, by which everything of it is started
     * @param speaks the newest cluster version that it understands
     */
    public record Installed(String name, Path folder, int speaks) {}

    /** Those among which this program is; empty: no Debian package brought it. */
    public static Optional<InstalledVersions> here() {
        return Optional.ofNullable(System.getProperty("belay.root"))
                .map(root -> Path.of(root).getParent())
                .filter(run -> run.endsWith(RUN))
                .map(run -> new InstalledVersions(Objects.requireNonNull(run.getParent())))
                .filter(versions -> versions.get(Which.NEWEST).isPresent());
    }

    /** Empty: there is none, or it is gone. */
    public Optional<Installed> get(Which which) {
        try {
            return Optional.of(read(link(which).toRealPath()));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static Installed read(Path folder) throws IOException {
        var speaks = folder.resolve("speaks");
        return new Installed(
                String.valueOf(folder.getFileName()),
                folder,
                Files.exists(speaks)
                        ? Integer.parseInt(Files.readString(speaks).strip())
                        : ClusterVersion.FIRST);
    }

    /** Lets this machine's node start in that version from now on. */
    public void choose(Installed version) {
        var fresh = home.resolve("current.new");
        try {
            Files.deleteIfExists(fresh);
            Files.createSymbolicLink(fresh, home.relativize(version.folder()));
            Files.move(fresh, link(Which.CURRENT), StandardCopyOption.ATOMIC_MOVE);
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
     * @param isNeeded whether a VM may still want to run in this build of QEMU
     * @return what was deleted
     */
    public List<String> clear(int clusterVersion, Predicate<String> isNeeded) throws IOException {
        var wanted =
                Stream.of(Which.values())
                        .flatMap(which -> get(which).stream())
                        .filter(version -> version.speaks() >= clusterVersion)
                        .map(Installed::folder)
                        .toList();
        var running = running();
        var deleted = new ArrayList<String>();
        var found = new HashSet<Path>();
        // A QEMU that versions share goes after the last of them.
        for (var glob : List.of("[0-9]*", "qemu-*")) {
            for (var folder : folders(glob)) {
                if (!wanted.contains(folder)
                        && !isShared(folder)
                        && !isNeeded.test(
                                String.valueOf(folder.getFileName()).replaceFirst("^qemu-", ""))
                        && programs(folder).noneMatch(running::contains)) {
                    if (unwanted.contains(folder)) {
                        delete(folder);
                        deleted.add(String.valueOf(folder.getFileName()));
                    } else {
                        found.add(folder);
                    }
                }
            }
        }
        unwanted = found;
        forgetOldPaths();
        return deleted;
    }

    private List<Path> folders(String glob) throws IOException {
        try (var found = Files.newDirectoryStream(home.resolve(RUN).toRealPath(), glob)) {
            return StreamSupport.stream(found.spliterator(), false).toList();
        }
    }

    /** Whether it is the QEMU of a version that is there. */
    private boolean isShared(Path folder) throws IOException {
        for (var version : folders("[0-9]*")) {
            var qemu = version.resolve("qemu");
            if (Files.exists(qemu) && Files.isSameFile(qemu, folder)) {
                return true;
            }
        }
        return false;
    }

    /** The files of all programs that run, whatever they are called now. */
    private static Set<Object> running() throws IOException {
        try (var processes = Files.newDirectoryStream(Path.of("/proc"), "[0-9]*")) {
            return StreamSupport.stream(processes.spliterator(), false)
                    .flatMap(process -> key(process.resolve("exe")))
                    .collect(Collectors.toSet());
        }
    }

    /** The programs of a version, or of a QEMU, that run for long. */
    private static Stream<Object> programs(Path folder) {
        // A QEMU that is only linked there stays without that version.
        var qemu = Files.isSymbolicLink(folder.resolve("qemu")) ? "" : "qemu/";
        return Stream.of("java/bin/java", "leash", qemu + LOADER, LOADER)
                .flatMap(program -> key(folder.resolve(program)));
    }

    private static Stream<Object> key(Path file) {
        try {
            return Stream.ofNullable(
                    Files.readAttributes(file, BasicFileAttributes.class).fileKey());
        } catch (IOException e) {
            return Stream.empty(); // There is none, or its process has just ended.
        }
    }

    private static void delete(Path folder) throws IOException {
        // First it gets a name by which nobody finds it half deleted.
        var going = folder.resolveSibling(".going-" + folder.getFileName());
        Files.move(folder, going, StandardCopyOption.ATOMIC_MOVE);
        Directories.delete(going);
    }

    /** What the first package ran from has links in its old places for as long as it is there. */
    private void forgetOldPaths() throws IOException {
        try (var entries = Files.newDirectoryStream(home, Files::isSymbolicLink)) {
            for (var link : entries) {
                if (Files.notExists(link)) {
                    Files.delete(link);
                }
            }
        }
    }

    private Path link(Which which) {
        return home.resolve(
                switch (which) {
                    case CURRENT -> "current";
                    case NEWEST -> "newest";
                    case PREVIOUS -> "previous";
                });
    }
}
