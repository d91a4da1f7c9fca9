package dev.belay.qemu.backup;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.MountRule;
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
            var rule = rule(target, mount);
            var changed =
                    job.history()
                            .flatMap(known ->
                                    rule.scheduleLost(known)
                                            .or(() ->
                                                    rule.changed(
                                                            job.disks().server(),
                                                            known.previous())));
            if (changed.isPresent()) {
                throw refusal(changed.get());
            }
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

    static MountRule rule(Path target, Mount now) {
        return new MountRule(
                target.toString(),
                now.point(),
                now.fileSystem(),
                path -> Files.isDirectory(Path.of(path)));
    }

    private static HypervisorException refusal(String message) {
        return new HypervisorException(message + ".", true);
    }
}
