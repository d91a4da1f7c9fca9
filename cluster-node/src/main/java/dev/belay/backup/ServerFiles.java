package dev.belay.backup;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/**
 * The files of the server that a backup's specification lets the guest read, such as an ISO (safety
 * rule 50). A backup does not contain them, so only the operator can tell whether they are right.
 *
 * @param isKnown whether the original VM uses a file
 */
public record ServerFiles(ObjectNode spec, Predicate<String> isKnown) {
    public Optional<String> warning() {
        return unknownFiles()
                .map(BackupDirectory::printable)
                .reduce((first, second) -> first + ", " + second)
                .map(
                        "The backup lets the VM read files that are not in the backup. Check that they are meant for it: %s"
                                ::formatted);
    }

    public boolean isAnyMissingHere() {
        return unknownFiles().anyMatch(file -> !new File(file).exists());
    }

    /**
     * Returns false only if this machine shows that every user may read them, or they only boot the
     * guest. A file on the backup storage can name any other as its backing file, or become a link
     * to it.
     */
    public boolean mayBePrivate(BackupDirectory backup) throws IOException {
        var storage = storageRoot(backup);
        return unknownFiles()
                .anyMatch(file -> !file.startsWith("/") || mayBePrivate(file, storage));
    }

    /** Returns the storage's mount point, or the target directory on the root file system. */
    private static Path storageRoot(BackupDirectory backup) throws IOException {
        var target = backup.path().resolve("..").toRealPath();
        var device = Files.getAttribute(target, "unix:dev");
        var root = target;
        for (var parent = target.getParent(); parent != null; parent = parent.getParent()) {
            if (!Files.getAttribute(parent, "unix:dev").equals(device)) {
                return root;
            }
            root = parent;
        }
        return target;
    }

    private boolean mayBePrivate(String file, Path storage) {
        try {
            for (var part = Path.of(file); part != null; part = part.getParent()) {
                if (Files.exists(part) && part.toRealPath().startsWith(storage)) {
                    return true;
                }
            }
            if (Files.notExists(Path.of(file))) {
                return !isBootFile(file);
            }
            var real = Path.of(file).toRealPath();
            for (var part = real.getParent();
                    part != null && !isBesideKernel(real);
                    part = part.getParent()) {
                if (!Files.getPosixFilePermissions(part)
                        .contains(PosixFilePermission.OTHERS_EXECUTE)) {
                    return true;
                }
            }
            return !Files.getPosixFilePermissions(real).contains(PosixFilePermission.OTHERS_READ);
        } catch (IOException | InvalidPathException _) {
            return true;
        }
    }

    /** The guest runs only if its kernel is real, so that directory holds files for guests. */
    private boolean isBesideKernel(Path file) throws IOException {
        var kernel = spec.path("kernel").asString("");
        return kernel.startsWith("/")
                && Path.of(kernel).toRealPath().resolveSibling("").equals(file.getParent());
    }

    /** A workstation lacks the kernel and its initrd, and must still be able to restore the VM. */
    private boolean isBootFile(String file) {
        var kernel = spec.path("kernel").asString("");
        return file.equals(kernel)
                || (file.equals(spec.path("initrd").asString(""))
                        && Path.of(file)
                                .resolveSibling("")
                                .equals(Path.of(kernel).resolveSibling("")));
    }

    private Stream<String> unknownFiles() {
        var devices =
                Stream.concat(
                        spec.path("cdroms").valueStream(),
                        spec.path("disks").valueStream().filter(BackupDirectory::isNeverSaved));
        return Stream.concat(
                        Stream.of(spec.path("kernel"), spec.path("initrd")),
                        devices.flatMap(device ->
                                Stream.of(device, device.path("path"), device.path("image"))))
                .map(item -> item.asString(""))
                .filter(file -> file.contains("/") || file.contains(":"))
                .filter(isKnown.negate());
    }
}
