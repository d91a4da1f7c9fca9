package dev.belay.cli.backup;

import static java.util.stream.Collectors.groupingBy;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupManifest;
import dev.belay.backup.BackupVerification;
import dev.belay.backup.KnownDamage;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;

/** Verifies VM backups by reading them on this machine, and reports progress on stderr. */
public record BackupVerifier(PrintWriter err, Map<Path, Optional<String>> resultCache) {
    private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(2);

    public BackupVerifier(PrintWriter err) {
        this(err, new HashMap<>());
    }

    /** Returns the path as a backup directory, or throws if this user cannot read it. */
    public static BackupDirectory requireReadable(Path directory) {
        var path = directory.toAbsolutePath().normalize();
        if (Files.isDirectory(path) && !Files.isReadable(path)) {
            throw new CliException(
                    "You do not have permission to read %s.".formatted(path),
                    "Backups are owned by root. Use sudo.");
        }
        if (!Files.isDirectory(path)) {
            throw new CliException(
                    "There is no backup in %s: it is not a directory on this machine."
                            .formatted(path),
                    "Mount the backup storage and specify a directory created by belay vm backup.");
        }
        return new BackupDirectory(resolveLinkToSibling(path));
    }

    /** Follows a link such as "latest". Verification refuses one that leaves the directory. */
    private static Path resolveLinkToSibling(Path path) {
        try {
            var realPath = path.toRealPath();
            return Files.isSymbolicLink(path)
                            && Files.isSameFile(realPath.resolve(".."), path.resolveSibling(""))
                    ? path.resolveSibling(String.valueOf(realPath.getFileName()))
                    : path;
        } catch (IOException _) {
            return path;
        }
    }

    /** Returns a hint if a damaged backup could not be marked, or else an empty string. */
    public static String unrecordedDamageHint(BackupDirectory damaged) {
        return new KnownDamage().find(damaged).isPresent()
                ? ""
                : "The damage could not be recorded in %s, so lists of backups will not show it. Verify it again with write access, or remove it. "
                        .formatted(damaged.path());
    }

    /** Lists the finished backups in a directory, including any that cannot be read. */
    static List<BackupDirectory> listBackups(Path directory) {
        try {
            return BackupDirectory.listIn(directory).stream()
                    .filter(backup ->
                            (backup.looksLikeBackup() || isUnreadable(backup))
                                    && !backup.isUnfinished())
                    .toList();
        } catch (IOException e) {
            throw new CliException(
                    "Cannot list %s.".formatted(directory),
                    "Check that it is mounted and readable.");
        }
    }

    private static boolean isUnreadable(BackupDirectory backup) {
        return !Files.isReadable(backup.path()) && !backup.name().equals("lost+found");
    }

    public BackupVerification verify(BackupDirectory backup) {
        if (isUnreadable(backup)) {
            return new BackupVerification(
                    BackupVerification.Integrity.UNVERIFIABLE,
                    List.of("permission denied; use sudo"));
        }
        var lastReportAt = new AtomicReference<>(TimeMark.now());
        return BackupVerification.verify(
                backup,
                progress -> {
                    if (lastReportAt.get().isOlderThan(PROGRESS_INTERVAL)) {
                        lastReportAt.set(TimeMark.now());
                        err.println(
                                "Verifying %s: %d%% (%s)"
                                        .formatted(
                                                backup.name(),
                                                progress.percent(),
                                                progress.text()));
                        err.flush();
                    }
                },
                resultCache);
    }

    /**
     * Returns a hint that names the newest undamaged and trusted backup of the same VM and cluster.
     * A backup without checksums can qualify.
     */
    public String lastGoodBackupHint(BackupDirectory damaged) {
        var clusterId = damaged.origin().map(BackupManifest.Origin::clusterId);

        var backupsBySeries =
                listBackups(damaged.path().resolveSibling("")).stream()
                        .filter(other -> !other.equals(damaged) && isOfSameVm(other, damaged))
                        .filter(other -> other.sourceDoubt().isEmpty())
                        .filter(other ->
                                clusterId.isEmpty()
                                        || other.origin()
                                                .filter(origin ->
                                                        !origin.clusterId().equals(clusterId.get()))
                                                .isEmpty())
                        .collect(
                                groupingBy(other ->
                                        other.origin()
                                                .map(origin -> origin.vmId() + origin.series())
                                                .orElse("")));
        // Find the newest backup of each series (such as the daily backups) by sequence number.
        // Then compare those backups by time, because sequence numbers are not comparable across
        // series.
        Comparator<BackupDirectory> byTime =
                Comparator.comparing(
                        backup -> backup.manifest().map(BackupManifest::created).orElse(""));
        var newestFirst =
                Comparator.<BackupDirectory>comparingLong(backup ->
                                backup.origin().map(BackupManifest.Origin::sequence).orElse(0L))
                        .thenComparing(BackupDirectory::name)
                        .reversed();
        return backupsBySeries.values().stream()
                .flatMap(backups ->
                        backups.stream().sorted(newestFirst).toList().stream()
                                .filter(backup ->
                                        verify(backup).result()
                                                != BackupVerification.Integrity.DAMAGED)
                                .findFirst()
                                .stream())
                .max(byTime)
                .map(backup ->
                        backup.manifest().isPresent()
                                ? "The last good backup is " + backup.path()
                                : "The newest other backup has no checksums: " + backup.path())
                .orElse(
                        "No other backup of this VM in that directory is intact and trusted. To salvage data, copy the .qcow2 files to another directory and create a VM from them.");
    }

    /**
     * A name decides only for a backup without a manifest, because VMs are renamed and recreated.
     */
    private static boolean isOfSameVm(BackupDirectory first, BackupDirectory second) {
        return first.origin()
                .flatMap(one ->
                        second.origin()
                                .map(other -> !Collections.disjoint(vmIds(one), vmIds(other))))
                .orElseGet(() -> first.vmName().equals(second.vmName()));
    }

    private static List<String> vmIds(BackupManifest.Origin origin) {
        return Stream.concat(Stream.of(origin.vmId()), origin.predecessors().stream()).toList();
    }

    private static String describe(BackupManifest.Origin origin) {
        return " (%s #%d, cluster %.8s)"
                .formatted(origin.series(), origin.sequence(), origin.clusterId())
                .replaceAll("\\p{Cc}", "?");
    }

    /**
     * Verifies the given directory, which is either a single backup or contains several. Returns
     * the worst result.
     */
    public BackupVerification.Integrity verifyAndReport(Path directory, Session session) {
        var root = requireReadable(directory);
        var containedBackups = listBackups(root.path());
        // A directory that contains backups is not itself a backup, even if it has a stray vm.json.
        boolean isSingleBackup =
                root.manifest().isPresent()
                        || (root.looksLikeBackup() && containedBackups.isEmpty());
        var backups = isSingleBackup ? List.of(root) : containedBackups;
        if (backups.isEmpty()) {
            throw new CliException(
                    "There is no backup in %s.".formatted(root.path()),
                    "Check that the backup storage is mounted and readable. You may need sudo.");
        }
        var results = EnumSet.noneOf(BackupVerification.Integrity.class);
        var jsonResults = ApiClient.MAPPER.createArrayNode();
        for (var backup : backups) {
            var verification = verify(backup);
            results.add(verification.result());
            jsonResults
                    .addObject()
                    .put("folder", backup.path().toString())
                    .put("result", verification.result().name())
                    .put("sourceDoubt", backup.sourceDoubt().orElse(null))
                    .set("problems", ApiClient.MAPPER.valueToTree(verification.problems()));
            if (verification.result() == BackupVerification.Integrity.DAMAGED) {
                Optional.of(unrecordedDamageHint(backup).strip())
                        .filter(hint -> !hint.isEmpty())
                        .ifPresent(err::println);
            }
            if (!session.isJsonOutput()) {
                session.println(
                        backup.path()
                                + ": "
                                + summary(backup, verification)
                                + backup.sourceDoubt()
                                        .map("; doubtful, because "::concat)
                                        .orElse(""));
                session.out().flush();
            }
        }
        if (session.isJsonOutput()) {
            session.out().println(jsonResults);
        }
        if (results.contains(BackupVerification.Integrity.DAMAGED)) {
            err.println(
                    "Retention neither counts nor removes damaged backups. To remove them: belay vm backups <name> --remove-damaged");
            if (isSingleBackup) {
                err.println(lastGoodBackupHint(root));
            }
        }
        return Collections.max(results);
    }

    private static String summary(BackupDirectory backup, BackupVerification verification) {
        var noChecksumsMessage =
                "all files are present, but there are no checksums (a snapshot made with reflinks, created by Belay 0.2.0, or backup.json was removed)";
        return switch (verification.result()) {
            case INTACT ->
                    "intact, all checksums match"
                            + backup.origin().map(BackupVerifier::describe).orElse("");
            case UNVERIFIABLE ->
                    "not verified: "
                            + verification.problems().stream()
                                    .findFirst()
                                    .orElse(noChecksumsMessage);
            case DAMAGED -> "damaged: " + String.join("; ", verification.problems());
        };
    }
}
