package dev.belay.persistence.raft;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Whether the disk with the journal's folder has room. A voter on a full disk can not store what it
 * is to acknowledge: it ends, and waits at its next start until there is room.
 */
final class JournalDiskSpace {
    /**
     * How many free bytes a start needs: for a log file, a store, and a snapshot's first chunks.
     */
    private static final long MIN_BYTES_TO_START = 16 << 20;

    /** If fewer bytes than this are free, the next log file may be the last. */
    private static final long LOW_SPACE_BYTES = 4 << 20;

    private static final Logger LOG = LoggerFactory.getLogger(JournalDiskSpace.class);

    private final Path directory;
    private boolean hasWarned;

    JournalDiskSpace(Path directory) {
        this.directory = directory;
    }

    /** Why a voter can not start here; empty: it can. */
    Optional<String> startupProblem() {
        return checkFreeSpace(MIN_BYTES_TO_START);
    }

    /** Why a voter that runs may have to end soon; empty: nothing of that kind is known. */
    Optional<String> lowSpaceProblem() {
        return checkFreeSpace(LOW_SPACE_BYTES);
    }

    /** Warns once each time that room gets scarce. To be called again and again, by one thread. */
    void warnIfLow() {
        var problem = lowSpaceProblem();
        if (problem.isPresent() && !hasWarned) {
            LOG.warn("This node may have to shut down soon: {}", problem.get());
        }
        hasWarned = problem.isPresent();
    }

    private Optional<String> checkFreeSpace(long requiredBytes) {
        long freeBytes;
        try {
            if (Files.notExists(directory)) {
                // This is not done each time: it would wait for a disk that stands still.
                Files.createDirectories(directory);
            }
            freeBytes = freeBytes();
        } catch (IOException _) {
            // Whoever uses the folder hears of it, and says so.
            return Optional.empty();
        }
        return freeBytes >= requiredBytes
                ? Optional.empty()
                : Optional.of(
                        "the disk that holds the cluster log (%s) is full: %d KiB free, %d KiB required"
                                .formatted(directory, freeBytes >> 10, requiredBytes >> 10));
    }

    /**
     * The free bytes, by one call to the kernel. A file store first reads the table of all mounts,
     * so it is asked only when the call finds nothing, which may also mean that nobody could look.
     */
    private long freeBytes() throws IOException {
        long freeBytes = directory.toFile().getUsableSpace();
        return freeBytes > 0 ? freeBytes : Files.getFileStore(directory).getUsableSpace();
    }

    /** What is said when a write failed for want of room; empty: it failed for another reason. */
    Optional<String> diskFullMessage(Throwable failure) {
        for (var cause = failure; cause != null; cause = cause.getCause()) {
            if (String.valueOf(cause.getMessage()).contains("No space left on device")) {
                return Optional.of(
                        "The disk that holds the cluster log (%s) is full, so this node is shutting down. No acknowledged writes are lost, and the other voters keep running. Free up space and start the node again"
                                .formatted(directory));
            }
        }
        return Optional.empty();
    }
}
