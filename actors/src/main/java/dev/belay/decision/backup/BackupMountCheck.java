package dev.belay.decision.backup;

import dev.belay.model.BackupContext;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Checks that a backup directory is still on the same storage as earlier backups. Each method
 * returns the reason to refuse the backup, or empty if the check passes.
 *
 * @param fileSystem the type and source of the file system currently mounted at {@code mountPoint}
 */
public record BackupMountCheck(
        String targetDirectory,
        String mountPoint,
        String fileSystem,
        Predicate<String> directoryExists) {
    private static final String ACCEPT_MOUNT_HINT =
            "Mount the backup storage. If the change is intended, run one backup with --accept-mount";

    /**
     * Checks that the directory is on the same mount as during earlier backups. The check also
     * passes if the latest backup is still present, because the same storage can reappear under a
     * new device name or address.
     *
     * @param latestBackupPerServer ordered from oldest to newest
     */
    public Optional<String> checkMountUnchanged(
            ServerName self, List<StoredBackup> latestBackupPerServer) {
        if (latestBackupPerServer.isEmpty()
                || directoryExists.test(latestBackupPerServer.getLast().directory())) {
            return Optional.empty();
        }
        var latest = latestBackupPerServer.getLast();
        var localBackup =
                latestBackupPerServer.stream()
                        .filter(backup ->
                                backup.server().equals(self)
                                        && backup.mountPoint().equals(latest.mountPoint()))
                        .findFirst();
        var baseline = localBackup.orElse(latest);
        // If another server created the earlier backup, only the mount points must match, because
        // each server may mount its own disk there.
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
                                        targetDirectory,
                                        baseline.fileSystem(),
                                        baseline.mountPoint(),
                                        fileSystem,
                                        mountPoint,
                                        ACCEPT_MOUNT_HINT));
    }

    /**
     * Checks that a schedule's earlier backups are still present. This is the fallback for backups
     * from Belay 0.2.0, which did not record mounts.
     */
    public Optional<String> checkEarlierBackupsExist(BackupContext context) {
        boolean areBackupsMissing =
                context.latestBackupPerServer().isEmpty()
                        && !context.recordedBackupNames().isEmpty()
                        && mountPoint.equals("/")
                        && context.recordedBackupNames().stream()
                                .noneMatch(
                                        name -> directoryExists.test(targetDirectory + "/" + name));
        return areBackupsMissing
                ? Optional.of(
                        "%s has none of this schedule's earlier backups, and nothing is mounted there. %s"
                                .formatted(targetDirectory, ACCEPT_MOUNT_HINT))
                : Optional.empty();
    }
}
