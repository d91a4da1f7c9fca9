package dev.belay.backup;

import dev.belay.os.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.function.Function;

/**
 * Fetches one backup and its chain from a restic repository. They appear in the target directory
 * only once they are verified.
 */
public record OffsiteDownload(Restic restic, Restic.Snapshot snapshot, Path target) {
    /** Blocks, and returns the backup. Backups that the directory already has are left alone. */
    public BackupDirectory run(Function<BackupDirectory, BackupVerification> verifier)
            throws IOException {
        var staging =
                target.resolve(".fetch-" + snapshot.backup() + BackupDirectory.UNFINISHED_SUFFIX);
        Directories.delete(staging);
        try {
            restic.run("restore", snapshot.id(), "--no-lock", "--target", staging.toString());
            var staged = new BackupDirectory(staging.resolve(snapshot.backup()));
            var problems = verifier.apply(staged).problems();
            if (!problems.isEmpty()) {
                throw new IOException(
                        "The off-site copy is damaged: %s. Fetch an earlier one"
                                .formatted(problems.getFirst()));
            }
            boolean reusesLocalFiles =
                    BackupChain.withAncestors(staged).stream()
                            .anyMatch(member -> Files.exists(target.resolve(member.name())));
            for (var member : BackupChain.withAncestors(staged)) {
                moveIntoTarget(member);
            }
            var fetched = new BackupDirectory(target.resolve(snapshot.backup()));
            if (reusesLocalFiles && !verifier.apply(fetched).problems().isEmpty()) {
                throw conflict(fetched);
            }
            return fetched;
        } finally {
            Directories.delete(staging);
        }
    }

    private void moveIntoTarget(BackupDirectory staged) throws IOException {
        var existing = new BackupDirectory(target.resolve(staged.name()));
        if (!Files.exists(existing.path())) {
            Files.move(staged.path(), existing.path(), StandardCopyOption.ATOMIC_MOVE);
        } else if (!existing.manifest().equals(staged.manifest())) {
            throw conflict(existing);
        }
    }

    private IOException conflict(BackupDirectory backup) {
        return new IOException(
                "%s already has a damaged or different copy of %s. Fetch into an empty directory"
                        .formatted(target, backup.name()));
    }
}
