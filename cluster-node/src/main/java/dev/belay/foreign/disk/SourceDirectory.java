package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The directory to which a source's references are confined. A description or a disk may name any
 * file of this server, including another VM's disk.
 *
 * @param root a real path
 */
record SourceDirectory(Path root) {
    private static final String HYPER_V_DISK_DIRECTORY = "Virtual Hard Disks";

    /**
     * Finds a referenced file. A path outside the directory belongs to the old host, so only its
     * last part is used.
     *
     * @param base the directory of the file that has the reference
     * @return its real path; empty if there is no such file in the directory
     * @throws ImportException if a relative path or a link leads out of the directory
     */
    Optional<Path> find(String reference, Path base) throws IOException {
        var unixPath = reference.replace('\\', '/');
        var name = unixPath.substring(unixPath.lastIndexOf('/') + 1);
        if (name.isEmpty() || name.equals("..") || unixPath.length() > 1024 || unixPath.contains("\0")) {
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
                        .formatted(FileSlice.toDisplayText(reference), FileSlice.toDisplayText(root)),
                "If you trust the source, copy the file into that directory. For a VMDK extent, also correct its path in the descriptor.");
    }
}
