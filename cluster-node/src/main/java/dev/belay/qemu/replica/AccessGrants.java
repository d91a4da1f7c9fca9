package dev.belay.qemu.replica;

import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file that tells a confined process's broker what to allow. Grants are grouped by purpose, so
 * that new ones replace those that are no longer needed. An unconfined process has no such file,
 * and changes to its grants do nothing. Thread-safe.
 */
public record AccessGrants(Path file) {
    private static final Logger log = LoggerFactory.getLogger(AccessGrants.class);
    private static final Object WRITE_LOCK = new Object();

    public boolean isConfined() {
        // A failed lookup must not start a process as root.
        return !Files.notExists(file);
    }

    /** Decides whether the process that starts next is confined. If so, it has no grants yet. */
    public void reset(boolean confined) throws IOException {
        Files.deleteIfExists(file);
        if (confined) {
            Files.createFile(file);
        }
    }

    /**
     * Replaces the grants for one purpose. Files and connections that are open stay usable.
     *
     * @param purpose one word
     */
    public void set(String purpose, List<AccessGrant> grants) {
        synchronized (WRITE_LOCK) {
            try {
                var keptEntries =
                        Stream.of(Files.readString(file).split("\0"))
                                .filter(line -> !line.isEmpty() && !line.startsWith(purpose + " "));
                var newEntries =
                        grants.stream()
                                .map(grant ->
                                        String.join(" ", purpose, grant.kind(), grant.target()));
                var tempFile = file.resolveSibling(file.getFileName() + ".tmp");
                Files.writeString(
                        tempFile, Stream.concat(keptEntries, newEntries).collect(Collectors.joining("\0")));
                Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE);
            } catch (NoSuchFileException _) {
                // The process is not confined, or has ended.
            } catch (IOException e) {
                throw new HypervisorException(
                        "Cannot update %s: %s".formatted(file, e.getMessage()), true);
            }
        }
    }

    /** Never fails: a full run directory must not stop a failover. */
    public void revoke(String purpose) {
        try {
            set(purpose, List.of());
        } catch (HypervisorException e) {
            log.warn("Could not revoke the grants for {}: {}", purpose, e.getMessage());
        }
    }
}
