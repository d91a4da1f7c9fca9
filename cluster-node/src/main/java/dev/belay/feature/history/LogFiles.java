package dev.belay.feature.history;

import dev.belay.decision.status.LogSize;
import dev.belay.os.Directories;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Measures this node's files of the cluster log, and deletes those that it no longer uses. All
 * methods block.
 */
record LogFiles(Path root, Path current) {
    private static final List<String> PARTS = List.of("raft", "store");

    LogSize measure(long events) {
        return new LogSize(
                events,
                PARTS.stream().mapToLong(part -> sizeOf(current.resolve(part).toFile())).sum(),
                sizeOf(ArchiveDirectory.in(current).path().toFile()),
                current.toFile().getUsableSpace());
    }

    /** Unlike a walk with {@link Files}, this does not fail if a file is deleted meanwhile. */
    private static long sizeOf(File file) {
        var children = file.listFiles();
        return children == null
                ? file.length()
                : Stream.of(children).mapToLong(LogFiles::sizeOf).sum();
    }

    /**
     * Deletes the logs from before a recovery, which hold old secrets too.
     *
     * @param isFormerVoter whether the current directory is unused as well
     */
    void deleteFormerLogs(boolean isFormerVoter) throws IOException {
        var directories =
                Stream.concat(
                                Stream.of(root),
                                Stream.ofNullable(
                                                root.toFile()
                                                        .listFiles((_, name) ->
                                                                name.startsWith("recovered-")))
                                        .flatMap(Stream::of)
                                        .map(File::toPath))
                        .toList();
        for (var directory : directories) {
            if (isFormerVoter || !directory.equals(current)) {
                Directories.delete(ArchiveDirectory.in(directory).path());
                for (var part : PARTS) {
                    Directories.delete(directory.resolve(part));
                }
            }
        }
    }
}
