package dev.belay.persistence.raft.voter;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Calls fsync on the Raft files that Ratis treats as durable but does not sync itself. */
final class RaftFileSync {
    private RaftFileSync() {}

    /** Syncs a directory and all of its contents, if it exists. */
    static void syncRecursively(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            return;
        }
        try (var paths = Files.walk(directory)) {
            for (var path : paths.toList()) {
                DurableFile.force(path);
            }
        }
    }

    /**
     * Syncs the open segment at the end of a Raft log. The previous process may have left unflushed
     * data in the page cache, which Ratis would read back and treat as durable. The segment is
     * rewritten, because a plain fsync does not retry a write that failed earlier.
     */
    static void syncOpenSegments(Path logDirectory) throws IOException {
        if (!Files.exists(logDirectory)) {
            return;
        }
        try (var segments = Files.newDirectoryStream(logDirectory, "log_inprogress_*")) {
            for (var segment : segments) {
                var temporaryCopy = logDirectory.resolve("again_" + segment.getFileName());
                // Files.copy might create a reflink instead of writing the data again.
                Files.write(temporaryCopy, Files.readAllBytes(segment));
                DurableFile.force(temporaryCopy);
                Files.move(
                        temporaryCopy,
                        segment,
                        StandardCopyOption.ATOMIC_MOVE,
                        StandardCopyOption.REPLACE_EXISTING);
            }
        }
        DurableFile.force(logDirectory);
    }
}
