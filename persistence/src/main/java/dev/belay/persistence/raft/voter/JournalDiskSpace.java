package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks the free space on the journal's disk. A voter exits when this disk is full, because it can
 * no longer store log entries. At its next start, the voter waits until there is enough space.
 */
public final class JournalDiskSpace {
    /**
     * Enough for a Raft log segment, the {@code JournalStore} file, and the first chunks of a
     * snapshot.
     */
    private static final long MIN_BYTES_TO_START = 16 << 20;

    /** Below this threshold, the next log segment may be the last that fits. */
    private static final long LOW_SPACE_BYTES = 4 << 20;

    private static final Logger LOG = LoggerFactory.getLogger(JournalDiskSpace.class);

    private final Path directory;
    private boolean hasWarned;

    public JournalDiskSpace(Path directory) {
        this.directory = directory;
    }

    Optional<String> startupProblem() {
        return problemIfBelow(MIN_BYTES_TO_START);
    }

    public Optional<String> lowSpaceProblem() {
        return problemIfBelow(LOW_SPACE_BYTES);
    }

    /**
     * Logs one warning each time space becomes low. Call this periodically from a single thread.
     */
    void warnIfLow() {
        var problem = lowSpaceProblem();
        if (problem.isPresent() && !hasWarned) {
            LOG.warn("This node may have to shut down soon: {}", problem.get());
        }
        hasWarned = problem.isPresent();
    }

    private Optional<String> problemIfBelow(long requiredBytes) {
        long freeBytes;
        try {
            if (Files.notExists(directory)) {
                // Create the directory only if it is missing, because this call would block on a
                // stalled disk.
                Files.createDirectories(directory);
            }
            freeBytes = freeBytes();
        } catch (IOException _) {
            // The journal reports an unusable directory when it opens that directory.
            return Optional.empty();
        }
        return freeBytes >= requiredBytes
                ? Optional.empty()
                : Optional.of(
                        "the disk that holds the cluster log (%s) is full: %d KiB free, %d KiB required"
                                .formatted(directory, freeBytes >> 10, requiredBytes >> 10));
    }

    /**
     * Returns the usable space. This method tries {@code java.io} first, because looking up a
     * {@code FileStore} reads the entire mount table. If {@code java.io} returns zero, the {@code
     * FileStore} is used to distinguish a full disk from an error.
     */
    private long freeBytes() throws IOException {
        long freeBytes = directory.toFile().getUsableSpace();
        return freeBytes > 0 ? freeBytes : Files.getFileStore(directory).getUsableSpace();
    }

    /** Returns a message for the operator if the failure was caused by a full disk. */
    public Optional<String> diskFullMessage(Throwable failure) {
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
