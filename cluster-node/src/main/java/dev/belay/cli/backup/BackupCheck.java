package dev.belay.cli.backup;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupManifest;
import dev.belay.backup.Verification;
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
import java.util.stream.Collectors;

/** Verifies backups on this machine, with progress on stderr. */
public record BackupCheck(PrintWriter err, Map<Path, Optional<String>> known) {
    private static final Duration QUIET = Duration.ofSeconds(2);

    public BackupCheck(PrintWriter err) {
        this(err, new HashMap<>());
    }

    /** Fails unless the path is a directory that this user can read. */
    public static BackupDirectory open(Path folder) {
        var path = folder.toAbsolutePath().normalize();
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
        return new BackupDirectory(path);
    }

    /** Lists the finished backups in a target directory. */
    static List<BackupDirectory> in(Path target) {
        try {
            return BackupDirectory.in(target).stream()
                    .filter(backup ->
                            (backup.isBackup() || isLocked(backup)) && !backup.isUnfinished())
                    .toList();
        } catch (IOException e) {
            throw new CliException(
                    "Cannot list %s.".formatted(target), "Check that it is mounted and readable.");
        }
    }

    private static boolean isLocked(BackupDirectory backup) {
        return !Files.isReadable(backup.path()) && !backup.name().equals("lost+found");
    }

    public Verification verify(BackupDirectory backup) {
        if (isLocked(backup)) {
            return new Verification(
                    Verification.Integrity.UNVERIFIABLE, List.of("permission denied; use sudo"));
        }
        var told = new AtomicReference<>(TimeMark.now());
        return Verification.of(
                backup,
                read -> {
                    if (told.get().isOlderThan(QUIET)) {
                        told.set(TimeMark.now());
                        err.println(
                                "Verifying %s: %d%% (%s)"
                                        .formatted(backup.name(), read.percent(), read.text()));
                        err.flush();
                    }
                },
                known);
    }

    /** Names the newest backup of the same VM and cluster that passes verification. */
    public String lastGood(BackupDirectory damaged) {
        var cluster = damaged.origin().map(BackupManifest.Origin::clusterId);
        var vm = damaged.vm();
        var series =
                in(damaged.path().resolveSibling("")).stream()
                        .filter(other -> !other.equals(damaged) && other.vm().equals(vm))
                        .filter(other ->
                                cluster.isEmpty()
                                        || other.origin()
                                                .filter(origin ->
                                                        !origin.clusterId().equals(cluster.get()))
                                                .isEmpty())
                        .collect(
                                Collectors.groupingBy(other ->
                                        other.origin()
                                                .map(origin -> origin.vmId() + origin.series())
                                                .orElse("")));
        // Sequence numbers order a series; only the clock can compare two series.
        Comparator<BackupDirectory> byTime =
                Comparator.comparing(
                        backup -> backup.manifest().map(BackupManifest::created).orElse(""));
        var newestFirst =
                Comparator.<BackupDirectory>comparingLong(backup ->
                                backup.origin().map(BackupManifest.Origin::sequence).orElse(0L))
                        .thenComparing(BackupDirectory::name)
                        .reversed();
        return series.values().stream()
                .flatMap(backups ->
                        backups.stream().sorted(newestFirst).toList().stream()
                                .filter(backup ->
                                        verify(backup).result() != Verification.Integrity.DAMAGED)
                                .findFirst()
                                .stream())
                .max(byTime)
                .map(good ->
                        good.manifest().isPresent()
                                ? "The last good backup is " + good.path()
                                : "The newest other backup has no checksums: " + good.path())
                .orElse(
                        "No other backup of this VM in that directory is intact. To salvage data, copy the .qcow2 files to another directory and create a VM from them.");
    }

    private static String described(BackupManifest.Origin origin) {
        return " (%s #%d, cluster %.8s)"
                .formatted(origin.series(), origin.sequence(), origin.clusterId())
                .replaceAll("\\p{Cc}", "?");
    }

    /** Verifies one backup, or all in a target directory, and returns the worst result. */
    public Verification.Integrity report(Path folder, Session session) {
        var named = open(folder);
        var inside = in(named.path());
        // A stray copy of vm.json does not make a target one backup.
        boolean isSingle = named.manifest().isPresent() || (named.isBackup() && inside.isEmpty());
        var backups = isSingle ? List.of(named) : inside;
        if (backups.isEmpty()) {
            throw new CliException(
                    "There is no backup in %s.".formatted(named.path()),
                    "Check that the backup storage is mounted and readable. You may need sudo.");
        }
        var results = EnumSet.noneOf(Verification.Integrity.class);
        var json = ApiClient.MAPPER.createArrayNode();
        for (var backup : backups) {
            var found = verify(backup);
            results.add(found.result());
            json.addObject()
                    .put("folder", backup.path().toString())
                    .put("result", found.result().name())
                    .set("problems", ApiClient.MAPPER.valueToTree(found.problems()));
            if (!session.json()) {
                session.println(backup.path() + ": " + summary(backup, found));
                session.out().flush();
            }
        }
        if (session.json()) {
            session.out().println(json);
        }
        if (results.contains(Verification.Integrity.DAMAGED)) {
            err.println("Remove or rename damaged backups, so that --keep does not count them.");
            if (isSingle) {
                err.println(lastGood(named));
            }
        }
        return Collections.max(results);
    }

    private static String summary(BackupDirectory backup, Verification found) {
        var none =
                "all files are present, but there are no checksums (created by Belay 0.2.0, or backup.json was removed)";
        return switch (found.result()) {
            case INTACT ->
                    "intact, all checksums match"
                            + backup.origin().map(BackupCheck::described).orElse("");
            case UNVERIFIABLE ->
                    "not verified: " + found.problems().stream().findFirst().orElse(none);
            case DAMAGED -> "damaged: " + String.join("; ", found.problems());
        };
    }
}
