package dev.belay.decision.backup;

import dev.belay.model.BackupContext;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides whether a backup directory is still on the storage that earlier backups went to. Each
 * method returns the reason to refuse the backup, if there is one.
 *
 * @param fileSystem the type and source of what is mounted at {@code mountPoint} now
 * @param exists whether there is a directory at that path
 */
public record MountRule(
        String target, String mountPoint, String fileSystem, Predicate<String> exists) {
    private static final String ACCEPT =
            "Mount the backup storage. If the change is intended, run one backup with --accept-mount";

    /** Device names and addresses may change, so finding the last backup is proof enough. */
    public Optional<String> changed(ServerName self, List<StoredBackup> previous) {
        if (previous.isEmpty() || exists.test(previous.getLast().folder())) {
            return Optional.empty();
        }
        var latest = previous.getLast();
        var own =
                previous.stream()
                        .filter(backup ->
                                backup.server().equals(self)
                                        && backup.mountPoint().equals(latest.mountPoint()))
                        .findFirst();
        var before = own.orElse(latest);
        // Each server may have its own disk there, so between servers only the mount point counts.
        boolean isSame =
                before.mountPoint().equals(mountPoint)
                        && (own.isEmpty()
                                || before.fileSystem().equals(fileSystem)
                                || exists.test(before.folder()));
        return isSame
                ? Optional.empty()
                : Optional.of(
                        "the mount for %s has changed: the last backup went to %s at %s, but the directory is now on %s at %s. %s"
                                .formatted(
                                        target,
                                        before.fileSystem(),
                                        before.mountPoint(),
                                        fileSystem,
                                        mountPoint,
                                        ACCEPT));
    }

    /** Belay 0.2.0 recorded no mounts, so its schedules are checked by their backups. */
    public Optional<String> scheduleLost(BackupContext known) {
        boolean isLost =
                known.previous().isEmpty()
                        && !known.recorded().isEmpty()
                        && mountPoint.equals("/")
                        && known.recorded().stream()
                                .noneMatch(name -> exists.test(target + "/" + name));
        return isLost
                ? Optional.of(
                        "%s has none of this schedule's earlier backups, and nothing is mounted there. %s"
                                .formatted(target, ACCEPT))
                : Optional.empty();
    }
}
