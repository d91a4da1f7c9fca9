package dev.belay.backup;

import static java.util.stream.Collectors.toSet;

import dev.belay.backup.BackupManifest.Origin;
import dev.belay.decision.backup.Retention;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.CalendarRetention;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Numbers and prunes one series of a VM's backups, such as its daily backups, in a target
 * directory. All file access is blocking.
 *
 * <p>A backup's manifest records its {@link Origin}: the cluster, the VM, the series and a sequence
 * number. Only the manifests and the cluster log determine whether a backup belongs to the series;
 * name patterns and timestamps do not. An incremental backup depends on its parent, so backups form
 * chains.
 */
public record BackupSeries(Path target, String vm, BackupContext context) {

    private static final Duration ABANDONED_AFTER = Duration.ofHours(12);

    /**
     * The result of applying the retention limit.
     *
     * @param removed the names of the deleted directories
     * @param warnings the reasons for keeping backups that the user may expect to be deleted
     */
    public record PruneResult(List<String> removed, List<String> warnings) {}

    /**
     * The backup that the next one builds on.
     *
     * @param newestDuplicate the newest backup with the same contents, which has the most recent
     *     baselines
     */
    record Parent(BackupDirectory backup, BackupDirectory newestDuplicate) {}

    private record NumberedBackup(BackupDirectory backup, long sequence) {}

    /**
     * Returns the origin of the next backup. A VM that was renamed, or restored under the same
     * name, continues the original VM's series. The result then lists the original VM as a
     * predecessor.
     */
    public Origin nextOrigin() throws IOException {
        var restoreSources =
                context.sourceImages().stream()
                        .map(image -> realPath(Path.of(image).resolveSibling("")))
                        .collect(toSet());
        var predecessorVmIds = new TreeSet<>(context.earlierVmIds());
        var origins = new ArrayList<Origin>();
        // The VM may have been restored from another target directory.
        var backups =
                new LinkedHashSet<>(
                        BackupIndex.of(target).newestCandidatesFor(vm, context.earlierVmIds()));
        restoreSources.forEach(source -> backups.add(new BackupDirectory(source)));
        for (var backup : backups) {
            matchingOrigin(backup)
                    .ifPresent(origin -> {
                        origins.add(origin);
                        if (origin.vmId().equals(context.vmId())
                                || context.earlierVmIds().contains(origin.vmId())
                                || restoreSources.contains(realPath(backup.path()))) {
                            predecessorVmIds.add(origin.vmId());
                            predecessorVmIds.addAll(origin.predecessors());
                        }
                    });
        }
        predecessorVmIds.remove(context.vmId());
        long lastSequence =
                origins.stream()
                        .filter(originWithSequence(0, predecessorVmIds)::continuesSeriesOf)
                        .mapToLong(Origin::sequence)
                        .max()
                        .orElse(0);
        return originWithSequence(lastSequence + 1, predecessorVmIds);
    }

    /**
     * Returns the parent for the next backup, or empty if the next backup must start a new chain.
     *
     * @param keepCount the retention limit, which also limits the chain length. A longer chain
     *     could not be pruned to this limit, because its newer backups depend on its oldest
     *     backups.
     */
    Optional<Parent> findParent(Instant now, Origin nextOrigin, int keepCount) throws IOException {
        var retention = context.options().retention();
        int maxChainLength =
                retention.isPresent()
                        ? BackupChain.MAX_LENGTH
                        : Math.min(
                                keepCount > 0 ? keepCount : Integer.MAX_VALUE,
                                BackupChain.DEFAULT_LENGTH);
        return BackupIndex.of(target).newestCandidatesFor(vm, context.earlierVmIds()).stream()
                .filter(backup -> !backup.isUnfinished() && matchingOrigin(backup).isPresent())
                .flatMap(backup ->
                        sequenceOf(backup, nextOrigin)
                                .map(number -> new NumberedBackup(backup, number))
                                .stream())
                .max(Comparator.comparingLong(NumberedBackup::sequence))
                .map(NumberedBackup::backup)
                .filter(newest ->
                        newest.manifest().filter(BackupManifest::hasClonedImage).isEmpty())
                // All backups of a chain have the same VM name.
                .filter(newest -> newest.vmName().equals(vm))
                // A trusted backup must not inherit the blocks of a doubtful one.
                .filter(newest ->
                        newest.sourceDoubt().isEmpty() || context.sourceDoubt().isPresent())
                .flatMap(newest ->
                        retention.isPresent()
                                ? parentByCalendar(newest, retention.get(), now)
                                : parentSkippingDuplicate(newest))
                .filter(parent ->
                        !context.options().full()
                                && BackupChain.ancestors(parent.backup()).size() + 2
                                        <= maxChainLength);
    }

    /**
     * If the newest backup is identical to its parent, uses that parent. The newest backup then has
     * no children and can be pruned as a duplicate.
     */
    private static Optional<Parent> parentSkippingDuplicate(BackupDirectory newest) {
        return (newest.manifest().filter(BackupManifest::unchanged).isPresent()
                        ? newest.parentBackup()
                        : Optional.of(newest))
                .map(parent -> new Parent(parent, newest));
    }

    private static Optional<Parent> parentByCalendar(
            BackupDirectory newest, CalendarRetention retention, Instant now) {
        return Retention.selectParent(
                        BackupChain.withAncestors(newest),
                        retention,
                        BackupSeries::creationTime,
                        now)
                .map(parent -> new Parent(parent, parent));
    }

    private static Instant creationTime(BackupDirectory backup) {
        return backup.manifest().flatMap(BackupManifest::creationTime).orElse(Instant.EPOCH);
    }

    /**
     * Returns an origin without sequence number or predecessors. This method does not access the
     * target directory.
     */
    Origin unnumberedOrigin() {
        return originWithSequence(0, Set.of());
    }

    private Origin originWithSequence(long sequence, Set<String> predecessorVmIds) {
        return new Origin(
                context.clusterId(),
                context.vmId(),
                List.copyOf(predecessorVmIds),
                context.options().series(),
                sequence);
    }

    /**
     * Returns the backup's origin if it is from this cluster, and has this VM's name or one of its
     * IDs.
     */
    private Optional<Origin> matchingOrigin(BackupDirectory backup) {
        return backup.manifest()
                .filter(manifest -> manifest.format() == BackupManifest.FORMAT)
                .flatMap(manifest ->
                        manifest.origin()
                                .filter(origin ->
                                        manifest.vm().equals(vm)
                                                || context.earlierVmIds().contains(origin.vmId())))
                .filter(origin -> origin.clusterId().equals(context.clusterId()));
    }

    /**
     * Plans the removal of older backups until {@code keepCount} are left. A backup is kept if
     * another backup depends on it, and so is the newest trusted one.
     *
     * @param newestBackup the backup that is being written or was just completed; it is always kept
     * @param directoriesInUse the directories whose files were needed by a VM when the backup began
     */
    RemovalPlan planRemovals(
            BackupDirectory newestBackup, int keepCount, Set<String> directoriesInUse)
            throws IOException {
        var newestOrigin =
                matchingOrigin(newestBackup)
                        .orElseThrow(() -> new IOException(newestBackup.path().toString()));
        var knownDamage = new KnownDamage();
        var damage =
                Optional.of(newestBackup)
                        .filter(backup -> !backup.isUnfinished())
                        .flatMap(knownDamage::find);
        if (damage.isPresent()) {
            return new RemovalPlan(
                    List.of(),
                    Map.of(),
                    List.of(
                            "this backup is damaged (%s), so no older backup was removed. Back up again"
                                    .formatted(damage.get())));
        }
        var warnings = new ArrayList<String>();
        var olderBackups = new ArrayList<NumberedBackup>();
        var unrelatedNames = new ArrayList<String>();
        for (var backup : BackupIndex.of(target).candidatesFor(vm, context.earlierVmIds())) {
            if (backup.isUnfinished()
                    || (!backup.vmName().equals(vm) && matchingOrigin(backup).isEmpty())
                    || BackupChain.isMarkedRemoved(backup)) {
                continue;
            }
            var sequence =
                    sequenceOf(backup, newestOrigin)
                            .filter(number -> number < newestOrigin.sequence());
            if (sequence.isEmpty()) {
                if (isUnrelated(backup, newestOrigin)) {
                    unrelatedNames.add(backup.name());
                }
            } else if (knownDamage.find(backup).isEmpty()) {
                olderBackups.add(new NumberedBackup(backup, sequence.get()));
            } else {
                warnings.add(backup.name() + " is damaged and was neither counted nor removed");
            }
        }
        if (!unrelatedNames.isEmpty()) {
            warnings.add(
                    "kept %d older backup(s) from an earlier VM or of unknown origin, such as %s; unless that VM was only renamed, remove them manually when no longer needed"
                            .formatted(unrelatedNames.size(), unrelatedNames.getFirst()));
        }

        var duplicates =
                olderBackups.stream()
                        .filter(candidate ->
                                newestOrigin.series().equals(BackupOptions.DAILY.series())
                                        && isDuplicate(candidate.backup(), newestBackup))
                        .collect(toSet());
        var childrenByParent = BackupChain.childrenByParent(target, vm);
        var series =
                Stream.concat(
                                olderBackups.stream()
                                        .sorted(Comparator.comparingLong(NumberedBackup::sequence))
                                        .map(NumberedBackup::backup),
                                Stream.of(newestBackup))
                        .toList();
        var keptByCalendar =
                context.options()
                        .retention()
                        .map(retention ->
                                Retention.selectByCalendar(
                                        series, retention, BackupSeries::creationTime))
                        .orElse(Set.of());
        var newestTrusted =
                series.reversed().stream()
                        .filter(backup -> backup.sourceDoubt().isEmpty())
                        .findFirst();
        var expiredNames = new HashSet<String>();
        // A backup that is marked as removed is deleted along with its last child.
        Predicate<String> isGoing =
                name ->
                        expiredNames.contains(name)
                                || (childrenByParent.containsKey(name)
                                        && BackupChain.isMarkedRemoved(
                                                new BackupDirectory(target.resolve(name))));
        // Children are newer than their parents, so they are decided first.
        for (var candidate :
                Retention.selectForRemoval(
                                olderBackups,
                                keepCount,
                                duplicates::contains,
                                NumberedBackup::sequence)
                        .stream()
                        .sorted(Comparator.comparingLong(NumberedBackup::sequence).reversed())
                        .map(NumberedBackup::backup)
                        .toList()) {
            if (!keptByCalendar.contains(candidate)
                    && !newestTrusted.equals(Optional.of(candidate))
                    && !BackupChain.isStillNeeded(candidate.name(), childrenByParent, isGoing)) {
                findObstacle(candidate, directoriesInUse)
                        .ifPresentOrElse(
                                reason -> warnings.addFirst(notRemoved(candidate, reason)),
                                () -> expiredNames.add(candidate.name()));
            }
        }
        return RemovalPlan.of(series, backup -> expiredNames.contains(backup.name()), warnings);
    }

    /** Carries out a plan whose files were found intact. */
    PruneResult remove(RemovalPlan plan, RemovalGuard guard) throws IOException {
        var warnings = new ArrayList<>(plan.warnings());
        var removed = new ArrayList<String>();
        var childrenByParent = BackupChain.childrenByParent(target, vm);
        // Remove the newest first, so that every remaining backup still has its parent if pruning
        // is interrupted.
        for (var backup : plan.removals()) {
            if (childrenByParent.getOrDefault(backup.name(), Set.of()).isEmpty()) {
                tryRemove(backup, guard, childrenByParent)
                        .ifPresentOrElse(
                                reason -> warnings.addFirst(notRemoved(backup, reason)),
                                () -> removed.addFirst(backup.name()));
            }
        }
        return new PruneResult(removed, warnings);
    }

    private static String notRemoved(BackupDirectory backup, String reason) {
        return backup.name() + " was not removed: " + reason;
    }

    /**
     * Returns the backup's sequence number, or empty if the backup is not in this series. A backup
     * without an origin is in the series only if the cluster log lists it. It gets a negative
     * number, so that it counts as older than all other backups.
     */
    private Optional<Long> sequenceOf(BackupDirectory backup, Origin newestOrigin) {
        var manifest = backup.manifest();
        if (manifest.filter(contents -> !contents.directory().equals(backup.name())).isPresent()) {
            return Optional.empty();
        }
        if (manifest.flatMap(BackupManifest::origin).isPresent()) {
            return matchingOrigin(backup)
                    .filter(newestOrigin::continuesSeriesOf)
                    .map(Origin::sequence);
        }
        long index = context.recordedBackupNames().indexOf(backup.name());
        return index < 0
                ? Optional.empty()
                : Optional.of(index - context.recordedBackupNames().size());
    }

    /**
     * An unfinished backup has no checksums yet, but two unchanged ones equal their common parent.
     */
    private static boolean isDuplicate(BackupDirectory older, BackupDirectory newest) {
        return newest.isUnfinished()
                ? Stream.of(older, newest)
                                .allMatch(backup ->
                                        backup.manifest()
                                                .filter(BackupManifest::unchanged)
                                                .isPresent())
                        && older.parentBackup().equals(newest.parentBackup())
                : imageChecksums(older).equals(imageChecksums(newest));
    }

    private static Map<String, Checksum> imageChecksums(BackupDirectory backup) {
        var checksumsByFile =
                new HashMap<>(backup.manifest().map(BackupManifest::files).orElse(Map.of()));
        checksumsByFile.remove(BackupDirectory.SPEC_FILE);
        return checksumsByFile;
    }

    /**
     * Returns whether the backup has no origin, or comes from an unrelated VM with the same VM name
     * and series name.
     */
    private boolean isUnrelated(BackupDirectory backup, Origin newestOrigin) {
        return backup.origin().isEmpty()
                || matchingOrigin(backup)
                        .filter(origin ->
                                origin.series().equals(newestOrigin.series())
                                        && !newestOrigin.continuesSeriesOf(origin)
                                        && !context.renamedVmIds().contains(origin.vmId()))
                        .isPresent();
    }

    /**
     * Returns why the backup cannot be removed. Finding that out early spares the verification of
     * its replacement, which would otherwise be repeated after every backup.
     */
    private static Optional<String> findObstacle(
            BackupDirectory backup, Set<String> directoriesInUse) {
        try {
            BackupChain.requireUnused(backup, directoriesInUse);
            if (hasUnknownFiles(backup, backup.imageNames()::contains)) {
                return Optional.of("it contains files that Belay did not write");
            }
            return Optional.of("cannot delete " + backup.path())
                    .filter(_ -> !Files.isWritable(backup.path()));
        } catch (IOException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** Deletes the backup, or returns the reason why it was kept. */
    private static Optional<String> tryRemove(
            BackupDirectory backup, RemovalGuard guard, Map<String, Set<String>> childrenByParent) {
        try {
            guard.remove(
                    backup.path().toString(),
                    currentlyInUse -> {
                        BackupChain.requireUnused(backup, currentlyInUse);
                        BackupChain.delete(backup, childrenByParent, currentlyInUse);
                    });
            return Optional.empty();
        } catch (FileSystemException e) {
            return Optional.of("cannot delete " + e.getMessage());
        } catch (IOException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private static boolean hasUnknownFiles(BackupDirectory backup, Predicate<String> isImage)
            throws IOException {
        return !backup.fileNames().stream()
                .allMatch(
                        isImage.or(
                                Set.of(BackupDirectory.MANIFEST_FILE, BackupDirectory.SPEC_FILE)
                                        ::contains));
    }

    /**
     * Removes this VM's abandoned backups and returns their names. An abandoned backup was left
     * unfinished, for example by a server crash.
     *
     * @param now the current time on the backup storage's clock, which also sets the files'
     *     modification times
     */
    public List<String> removeAbandoned(Instant now) throws IOException {
        var removed = new ArrayList<String>();
        for (var backup : BackupIndex.of(target).newestCandidatesFor(vm, context.earlierVmIds())) {
            if (backup.isUnfinished()
                    && matchingOrigin(backup).isPresent()
                    && !hasUnknownFiles(
                            backup,
                            file -> file.endsWith(".qcow2") || file.endsWith(DamageMarker.SUFFIX))
                    && lastWritten(backup).plus(ABANDONED_AFTER).isBefore(now)) {
                backup.delete();
                removed.add(backup.name());
            }
        }
        return removed;
    }

    private static Instant lastWritten(BackupDirectory backup) throws IOException {
        return Instant.ofEpochMilli(
                backup.fileNames().stream()
                        .mapToLong(file -> backup.path().resolve(file).toFile().lastModified())
                        .max()
                        .orElse(0));
    }

    static Path realPath(Path directory) {
        try {
            return directory.toRealPath();
        } catch (IOException _) {
            // The directory may exist only on another server.
            return directory;
        }
    }
}
