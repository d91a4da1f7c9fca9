package dev.belay.importer.disk;

import dev.belay.importer.ImportException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Resolves file references within the directory of an exported VM. References must stay inside that
 * directory. Otherwise, an untrusted VM description or disk image could expose any file on this
 * server, including another VM's disk.
 *
 * @param root the directory, with symbolic links resolved
 */
record SourceDirectory(Path root) {
    private static final String HYPER_V_DISK_DIRECTORY = "Virtual Hard Disks";

    /**
     * Finds a referenced file. If the path does not exist inside the root, it may be a path on the
     * exporting host, so this method looks for a file with the same name instead.
     *
     * @param base the directory against which a relative reference is resolved
     * @return the real path of the file; empty if it is not found
     * @throws ImportException if the match is not a regular file inside the root, or if there is no
     *     match and a relative path leads outside the root
     */
    Optional<Path> find(String reference, Path base) throws IOException {
        var unixPath = reference.replace('\\', '/');
        var name = unixPath.substring(unixPath.lastIndexOf('/') + 1);
        if (name.isEmpty()
                || name.equals("..")
                || unixPath.length() > 1024
                || unixPath.contains("\0")) {
            return Optional.empty();
        }
        var referencedPath = base.resolve(unixPath).normalize();

        for (var candidate :
                List.of(
                        referencedPath,
                        base.resolve(name),
                        root.resolve(name),
                        root.resolve(HYPER_V_DISK_DIRECTORY).resolve(name))) {
            if (candidate.startsWith(root) && Files.exists(candidate)) {
                var realPath = candidate.toRealPath();
                if (!realPath.startsWith(root) || !Files.isRegularFile(realPath)) {
                    throw outsideRootError(reference);
                }
                return Optional.of(realPath);
            }
        }
        if (!unixPath.startsWith("/") && !referencedPath.startsWith(root)) {
            throw outsideRootError(reference);
        }
        return Optional.empty();
    }

    ImportException outsideRootError(String reference) {
        return new ImportException(
                "The source refers to '%s', which is not a regular file inside %s."
                        .formatted(
                                FileSlice.toDisplayText(reference), FileSlice.toDisplayText(root)),
                "If you trust the source, copy the file into that directory. For a VMDK extent, also correct its path in the descriptor.");
    }
}
