package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RaftFileSyncTest {
    @TempDir Path logDirectory;

    private Path writeFile(String name, String text) throws IOException {
        return Files.writeString(logDirectory.resolve(name), text);
    }

    private static Object fileKey(Path file) throws IOException {
        return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    }

    /**
     * After a failed fsync, the kernel marks the unwritten pages as clean, so another fsync would
     * skip them. The log segment must be rewritten instead, through a temporary copy with the
     * prefix {@code again_}. The test detects a rewrite by a change of the file key (inode).
     */
    @Test
    void rewritesOnlyOpenSegment() throws IOException {
        var openSegment = writeFile("log_inprogress_7", "entries");
        var closedSegment = writeFile("log_0-6", "older entries");
        writeFile("again_log_inprogress_7", "partial copy left by a crash");
        var openSegmentKey = fileKey(openSegment);
        var closedSegmentKey = fileKey(closedSegment);

        RaftFileSync.syncOpenSegments(logDirectory);

        assertThat(openSegment).hasContent("entries");
        assertThat(fileKey(openSegment)).isNotEqualTo(openSegmentKey);
        assertThat(fileKey(closedSegment)).isEqualTo(closedSegmentKey);
        assertThat(logDirectory).isDirectoryNotContaining("glob:**again_*");
    }

    @Test
    void ignoresMissingDirectory() throws IOException {
        RaftFileSync.syncOpenSegments(logDirectory.resolve("none"));
        RaftFileSync.syncRecursively(logDirectory.resolve("none"));
    }
}
