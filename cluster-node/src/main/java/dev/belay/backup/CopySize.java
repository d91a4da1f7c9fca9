package dev.belay.backup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Tells complete off-site copies from those that restic saved although files were unreadable. An
 * append-only repository keeps both, so each copy names the size that its files should have.
 */
public final class CopySize {
    private CopySize() {}

    static long expectedFor(BackupDirectory backup) throws IOException {
        long bytes = 0;
        for (var member : BackupChain.withAncestors(backup)) {
            for (var name : member.fileNames()) {
                bytes += isCounted(name) ? Files.size(member.path().resolve(name)) : 0;
            }
        }
        return bytes;
    }

    /** Blocks, but reads no file's data. */
    static boolean isComplete(Restic restic, Restic.Snapshot copy) throws IOException {
        if (copy.bytes().isEmpty()) {
            return true;
        }
        var bytes = new AtomicLong();
        restic.runJson(
                Path.of("/"),
                List.of("ls", "--no-lock", copy.id()),
                entry -> {
                    if (entry.path("type").asString("").equals("file")
                            && isCounted(entry.path("name").asString(""))) {
                        bytes.addAndGet(entry.path("size").asLong(0));
                    }
                });
        return bytes.get() == copy.bytes().get();
    }

    public static Optional<Restic.Snapshot> firstComplete(
            Restic restic, List<Restic.Snapshot> copies) throws IOException {
        for (var copy : copies) {
            if (isComplete(restic, copy)) {
                return Optional.of(copy);
            }
        }
        return Optional.empty();
    }

    /** Markers come and go, also during an upload. */
    private static boolean isCounted(String name) {
        return name.endsWith(".qcow2")
                || name.equals(BackupDirectory.SPEC_FILE)
                || name.equals(BackupDirectory.MANIFEST_FILE);
    }
}
