package dev.belay.qemu.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupMountCheck;
import dev.belay.qemu.host.Mounts;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Checks that a backup's target directory is usable, and that it is on the storage that earlier
 * backups were written to. {@link #check} blocks.
 */
final class BackupTarget {

    private BackupTarget() {}

    /**
     * A mounted file system.
     *
     * @param fileSystem the type and source; for a bind mount, also the mounted subdirectory
     */
    record Mount(String mountPoint, String fileSystem) {
        /**
         * Finds the mount that contains a symlink-free path.
         *
         * @param mountInfo the lines of /proc/self/mountinfo. Index 3 is the mounted subdirectory,
         *     index 4 is the mount point, and the type and source follow a "-".
         */
        static Mount of(Path path, List<String> mountInfo) {
            var bestMatch = new Mount("/", "unknown");
            for (var line : mountInfo) {
                var fields =
                        Stream.of(line.split(" ", -1))
                                .map(field -> field.replace("\\040", " "))
                                .toList();
                int separatorIndex = fields.indexOf("-");
                if (separatorIndex > 4
                        && fields.size() > separatorIndex + 2
                        && path.startsWith(fields.get(4))
                        && fields.get(4).length() >= bestMatch.mountPoint().length()) {
                    var subdirectory = fields.get(3).equals("/") ? "" : "[" + fields.get(3) + "]";
                    bestMatch =
                            new Mount(
                                    fields.get(4),
                                    fields.get(separatorIndex + 1)
                                            + " "
                                            + fields.get(separatorIndex + 2)
                                            + subdirectory);
                }
            }
            return bestMatch;
        }
    }

    /**
     * Returns the target's mount, or throws an exception that states the problem and its remedy.
     * The checks for a missing or changed mount are skipped if the user has accepted the current
     * mount.
     */
    static Mount check(Path target, BackupJob job) throws IOException {
        // Append "." because the plain path would not trigger an automount.
        if (!target.isAbsolute() || !Files.isDirectory(target.resolve("."))) {
            throw unusableTargetError(
                    "directory %s does not exist. Mount the backup storage or create the directory"
                            .formatted(target));
        }
        var realPath = target.toRealPath();
        var mount =
                Mount.of(
                        realPath,
                        new String(Files.readAllBytes(Path.of("/proc/self/mountinfo")), UTF_8)
                                .lines()
                                .toList());
        var context = job.context().orElseThrow();
        if (!context.options().acceptChangedMount()) {
            Mounts.read()
                    .findMissingMount(realPath)
                    .ifPresent(mountPoint -> {
                        throw unusableTargetError(
                                "%s is listed in /etc/fstab, but is not mounted. Mount it"
                                        .formatted(mountPoint));
                    });
            var mountCheck = mountCheck(target, mount);
            var problem =
                    mountCheck
                            .checkEarlierBackupsExist(context)
                            .or(() ->
                                    mountCheck.checkMountUnchanged(
                                            job.disks().server(), context.latestBackupPerServer()));
            if (problem.isPresent()) {
                throw unusableTargetError(problem.get());
            }
        }
        if (!Files.isWritable(target)) {
            throw mount.mountPoint().equals("/")
                    ? unusableTargetError(
                            "%s is write-protected, and nothing is mounted there. Mount the backup storage, or make the directory writable"
                                    .formatted(target))
                    : unusableTargetError(
                            "%s (%s) is not writable. Mount it read-write, and give root write access (NFS: no_root_squash)"
                                    .formatted(target, mount.fileSystem()));
        }
        return mount;
    }

    /** Matches on the text, because neither Java nor qemu-img exposes errno. */
    static boolean isFull(Exception failure) {
        var reason = String.valueOf(failure.getMessage());
        return reason.contains("No space left") || reason.contains("quota exceeded");
    }

    static BackupMountCheck mountCheck(Path target, Mount currentMount) {
        return new BackupMountCheck(
                target.toString(),
                currentMount.mountPoint(),
                currentMount.fileSystem(),
                path -> Files.isDirectory(Path.of(path)));
    }

    private static HypervisorException unusableTargetError(String message) {
        return new HypervisorException(message + ".", true);
    }
}
