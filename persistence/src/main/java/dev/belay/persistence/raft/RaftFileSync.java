package dev.belay.persistence.raft;

import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Puts files on the disk of which Ratis believes that they are there. */
final class RaftFileSync {
    private RaftFileSync() {}

    /** Syncs all files and folders in a folder, and the folder itself, if it is there. */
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
     * Syncs the segment that a Raft log ends with. What an earlier process wrote and did not flush
     * is read back from memory, and Ratis takes it for stored. When a flush failed, the kernel does
     * not even try again: so the bytes are written once more.
     *
     * @param logDirectory the folder with the segments
     */
    static void syncOpenSegments(Path logDirectory) throws IOException {
        if (!Files.exists(logDirectory)) {
            return;
        }
        try (var segments = Files.newDirectoryStream(logDirectory, "log_inprogress_*")) {
            for (var segment : segments) {
                var copy = logDirectory.resolve("again_" + segment.getFileName());
                // The kernel does not copy this, as it may let both files share what is on the
                // disk.
                Files.write(copy, Files.readAllBytes(segment));
                DurableFile.force(copy);
                Files.move(
                        copy,
                        segment,
                        StandardCopyOption.ATOMIC_MOVE,
                        StandardCopyOption.REPLACE_EXISTING);
            }
        }
        DurableFile.force(logDirectory);
    }
}
