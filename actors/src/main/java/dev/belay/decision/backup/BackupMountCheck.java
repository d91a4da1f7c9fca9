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
 * @param directoryExists whether there is a directory at that path
 */
public record BackupMountCheck(
        String target, String mountPoint, String fileSystem, Predicate<String> directoryExists) {
    private static final String ACCEPT_MOUNT_HINT =
            "Mount the backup storage. If the change is intended, run one backup with --accept-mount";

    /** Device names and addresses may change, so finding the last backup is proof enough. */
    public Optional<String> checkMountUnchanged(ServerName self, List<StoredBackup> previous) {
        if (previous.isEmpty() || directoryExists.test(previous.getLast().directory())) {
            return Optional.empty();
        }
        var latest = previous.getLast();
        var localBackup =
                previous.stream()
                        .filter(backup ->
                                backup.server().equals(self)
                                        && backup.mountPoint().equals(latest.mountPoint()))
                        .findFirst();
        var baseline = localBackup.orElse(latest);
        // Each server may have its own disk there, so between servers only the mount point counts.
        boolean isSameMount =
                baseline.mountPoint().equals(mountPoint)
                        && (localBackup.isEmpty()
                                || baseline.fileSystem().equals(fileSystem)
                                || directoryExists.test(baseline.directory()));
        return isSameMount
                ? Optional.empty()
                : Optional.of(
                        "the mount for %s has changed: the last backup went to %s at %s, but the directory is now on %s at %s. %s"
                                .formatted(
                                        target,
                                        baseline.fileSystem(),
                                        baseline.mountPoint(),
                                        fileSystem,
                                        mountPoint,
                                        ACCEPT_MOUNT_HINT));
    }

    /** Belay 0.2.0 recorded no mounts, so its schedules are checked by their backups. */
    public Optional<String> checkEarlierBackupsExist(BackupContext history) {
        boolean areBackupsMissing =
                history.previous().isEmpty()
                        && !history.recorded().isEmpty()
                        && mountPoint.equals("/")
                        && history.recorded().stream()
                                .noneMatch(name -> directoryExists.test(target + "/" + name));
        return areBackupsMissing
                ? Optional.of(
                        "%s has none of this schedule's earlier backups, and nothing is mounted there. %s"
                                .formatted(target, ACCEPT_MOUNT_HINT))
                : Optional.empty();
    }
}
