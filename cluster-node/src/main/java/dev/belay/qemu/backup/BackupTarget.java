package dev.belay.qemu.backup;

import dev.belay.decision.backup.BackupJob;
import dev.belay.model.BackupContext;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.qemu.host.Mounts;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Checks that the directory for backups is usable, and still on the storage where earlier ones
 * went. Blocks.
 */
final class BackupTarget {
    private static final String ACCEPT =
            "If the change is intended, run one backup with --accept-mount";

    private BackupTarget() {}

    /**
     * A mounted file system.
     *
     * @param fileSystem its type and source, and the subdirectory of a bind mount
     */
    record Mount(String point, String fileSystem) {
        /**
         * Finds the mount that holds a path without links, in the lines of /proc/self/mountinfo.
         */
        static Mount of(Path path, List<String> mountInfo) {
            var found = new Mount("/", "unknown");
            for (var line : mountInfo) {
                var fields =
                        Stream.of(line.split(" ", -1))
                                .map(field -> field.replace("\\040", " "))
                                .toList();
                int dash = fields.indexOf("-");
                if (dash > 4
                        && fields.size() > dash + 2
                        && path.startsWith(fields.get(4))
                        && fields.get(4).length() >= found.point().length()) {
                    var subdirectory = fields.get(3).equals("/") ? "" : "[" + fields.get(3) + "]";
                    found =
                            new Mount(
                                    fields.get(4),
                                    fields.get(dash + 1)
                                            + " "
                                            + fields.get(dash + 2)
                                            + subdirectory);
                }
            }
            return found;
        }
    }

    /** Returns the target's mount, or fails with the cause and the next step. */
    static Mount check(Path target, BackupJob job) throws IOException {
        // Looking inside triggers an automount.
        if (!target.isAbsolute() || !Files.isDirectory(target.resolve("."))) {
            throw refusal(
                    "directory %s does not exist. Mount the backup storage or create the directory"
                            .formatted(target));
        }
        var real = target.toRealPath();
        var mount =
                Mount.of(
                        real,
                        new String(
                                        Files.readAllBytes(Path.of("/proc/self/mountinfo")),
                                        StandardCharsets.UTF_8)
                                .lines()
                                .toList());
        if (job.history().filter(known -> known.options().acceptMount()).isEmpty()) {
            Mounts.now()
                    .missing(real)
                    .ifPresent(point -> {
                        throw refusal(
                                "%s is listed in /etc/fstab, but is not mounted. Mount it"
                                        .formatted(point));
                    });
            job.history().ifPresent(known -> requireScheduled(target, mount, known));
            requireSame(
                    target,
                    mount,
                    job.disks().server(),
                    job.history().map(BackupContext::previous).orElse(List.of()));
        }
        if (!Files.isWritable(target)) {
            throw mount.point().equals("/")
                    ? refusal(
                            "%s is write-protected, and nothing is mounted there. Mount the backup storage, or make the directory writable"
                                    .formatted(target))
                    : refusal(
                            "%s (%s) is not writable. Mount it read-write, and give root write access (NFS: no_root_squash)"
                                    .formatted(target, mount.fileSystem()));
        }
        return mount;
    }

    /**
     * Fails if the target is on other storage than last time. Device names and addresses may
     * change, so finding the last backup there is proof enough.
     */
    static void requireSame(Path target, Mount now, ServerName self, List<StoredBackup> previous) {
        if (previous.isEmpty() || Files.isDirectory(Path.of(previous.getLast().folder()))) {
            return;
        }
        var latest = previous.getLast();
        var own =
                previous.stream()
                        .filter(backup ->
                                backup.server().equals(self)
                                        && backup.mountPoint().equals(latest.mountPoint()))
                        .findFirst();
        var before = own.orElse(latest);
        // Each server may have a disk of its own there, so only the mount point is compared between
        // servers.
        boolean isSame =
                before.mountPoint().equals(now.point())
                        && (own.isEmpty()
                                || before.fileSystem().equals(now.fileSystem())
                                || Files.isDirectory(Path.of(before.folder())));
        if (!isSame) {
            throw refusal(
                    "the mount for %s has changed: the last backup went to %s at %s, but the directory is now on %s at %s. Mount the backup storage. %s"
                            .formatted(
                                    target,
                                    before.fileSystem(),
                                    before.mountPoint(),
                                    now.fileSystem(),
                                    now.point(),
                                    ACCEPT));
        }
    }

    /** Belay 0.2.0 recorded no mounts, so its schedules are checked by their backups. */
    static void requireScheduled(Path target, Mount now, BackupContext known) {
        if (known.previous().isEmpty()
                && !known.recorded().isEmpty()
                && now.point().equals("/")
                && known.recorded().stream()
                        .noneMatch(name -> Files.isDirectory(target.resolve(name)))) {
            throw refusal(
                    "%s has none of this schedule's earlier backups, and nothing is mounted there. Mount the backup storage. %s"
                            .formatted(target, ACCEPT));
        }
    }

    private static HypervisorException refusal(String message) {
        return new HypervisorException(message + ".", true);
    }
}
