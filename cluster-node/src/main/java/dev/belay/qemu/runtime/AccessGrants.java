package dev.belay.qemu.runtime;

import static java.util.stream.Collectors.joining;

import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The allowlist of files and sockets that a confined (sandboxed) process may open. Grants are
 * grouped by purpose, and each group is replaced as a whole. If the process is not confined, the
 * allowlist file does not exist and updates have no effect. This class is thread-safe.
 */
public record AccessGrants(Path file) {
    private static final Logger log = LoggerFactory.getLogger(AccessGrants.class);
    private static final Object WRITE_LOCK = new Object();

    public boolean isConfined() {
        // After an I/O error, the process counts as confined. With Files.exists, it would instead
        // run unconfined as root.
        return !Files.notExists(file);
    }

    /** Removes all grants, and sets whether the process will be confined when it next starts. */
    public void reset(boolean confined) throws IOException {
        Files.deleteIfExists(file);
        if (confined) {
            Files.createFile(file);
        }
    }

    /**
     * Replaces the grants for one purpose. Open files and connections stay usable.
     *
     * @param purpose a label without spaces
     */
    public void set(String purpose, List<AccessGrant> grants) {
        synchronized (WRITE_LOCK) {
            try {
                var keptEntries =
                        Stream.of(Files.readString(file).split("\0"))
                                .filter(entry ->
                                        !entry.isEmpty() && !entry.startsWith(purpose + " "));
                var newEntries =
                        grants.stream()
                                .map(grant ->
                                        String.join(" ", purpose, grant.kind(), grant.target()));
                var tempFile = file.resolveSibling(file.getFileName() + ".tmp");
                Files.writeString(
                        tempFile, Stream.concat(keptEntries, newEntries).collect(joining("\0")));
                Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE);
            } catch (NoSuchFileException _) {
                // The process is not confined, or has exited.
            } catch (IOException e) {
                throw new HypervisorException(
                        "Cannot update %s: %s".formatted(file, e.getMessage()), true);
            }
        }
    }

    /**
     * Removes the grants for one purpose. Errors are only logged, so that a failover still works
     * when the file system is full.
     */
    public void revoke(String purpose) {
        try {
            set(purpose, List.of());
        } catch (HypervisorException e) {
            log.warn("Could not revoke the grants for {}: {}", purpose, e.getMessage());
        }
    }
}
