package dev.belay.backup;

import dev.belay.backup.BackupManifest.Origin;
import dev.belay.decision.backup.Retention;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The backups in a target directory that provably belong to one cluster, VM and series. Only
 * manifests and the journal count as proof, never names or clocks. Blocks.
 */
public record BackupSeries(Path target, String vm, BackupContext history) {

    private static final Duration ABANDONED_AFTER = Duration.ofHours(12);

    /**
     * What retention did.
     *
     * @param removed directory names
     * @param warnings why it left a backup that the user may expect to be gone
     */
    public record Pruned(List<String> removed, List<String> warnings) {}

    private record Member(BackupDirectory backup, long sequence) {}

    /**
     * Returns the origin of the next backup. A VM restored from its own backup continues the
     * series.
     */
    public Origin next() throws IOException {
        var sources =
                history.images().stream()
                        .map(image -> real(Path.of(image).resolveSibling("")))
                        .collect(Collectors.toSet());
        var predecessors = new TreeSet<String>();
        var origins = new ArrayList<Origin>();
        // It may have been restored from another target.
        var backups = new LinkedHashSet<>(BackupDirectory.in(target));
        sources.forEach(source -> backups.add(new BackupDirectory(source)));
        for (var backup : backups) {
            origin(backup)
                    .ifPresent(origin -> {
                        origins.add(origin);
                        if (origin.vmId().equals(history.vmId())
                                || sources.contains(real(backup.path()))) {
                            predecessors.add(origin.vmId());
                            predecessors.addAll(origin.predecessors());
                        }
                    });
        }
        predecessors.remove(history.vmId());
        long last =
                origins.stream()
                        .filter(at(0, predecessors)::continues)
                        .mapToLong(Origin::sequence)
                        .max()
                        .orElse(0);
        return at(last + 1, predecessors);
    }

    /**
     * Returns the backup to base the next one on; empty if that has to begin a new chain.
     *
     * @param keep no chain gets longer than this, or its first backups could never be removed
     */
    Optional<BackupDirectory> base(Origin next, int keep) throws IOException {
        int longest = keep > 0 ? Math.min(keep, BackupChain.MAX_LENGTH) : BackupChain.MAX_LENGTH;
        return BackupDirectory.in(target).stream()
                .filter(backup -> !backup.isUnfinished() && origin(backup).isPresent())
                .flatMap(backup ->
                        sequence(backup, next).map(number -> new Member(backup, number)).stream())
                .max(Comparator.comparingLong(Member::sequence))
                .map(Member::backup)
                // An unchanged backup stays a leaf, so that retention can remove it as a duplicate.
                .flatMap(newest ->
                        newest.manifest().filter(BackupManifest::unchanged).isPresent()
                                ? newest.parent()
                                : Optional.of(newest))
                .filter(base ->
                        !history.options().full()
                                && BackupChain.ancestors(base).size() + 2 <= longest);
    }

    /** Returns an origin that only says whose backup it is, without reading the target. */
    Origin unnumbered() {
        return at(0, Set.of());
    }

    private Origin at(long sequence, Set<String> predecessors) {
        return new Origin(
                history.clusterId(),
                history.vmId(),
                List.copyOf(predecessors),
                history.options().series(),
                sequence);
    }

    /** Returns the origin if this cluster made the backup, of a VM with this name. */
    private Optional<Origin> origin(BackupDirectory backup) {
        return backup.manifest()
                .filter(manifest ->
                        manifest.format() == BackupManifest.FORMAT && manifest.vm().equals(vm))
                .flatMap(BackupManifest::origin)
                .filter(origin -> origin.clusterId().equals(history.clusterId()));
    }

    /**
     * Removes older complete backups until {@code keep} are left, except those that others depend
     * on.
     *
     * @param completed the backup that was just completed; it always stays
     * @param needed directories with files that a VM needed when the backup began
     */
    public Pruned prune(BackupDirectory completed, int keep, Set<String> needed, RemovalGuard guard)
            throws IOException {
        var newest =
                origin(completed).orElseThrow(() -> new IOException(completed.path().toString()));
        var warnings = new ArrayList<String>();
        var older = new ArrayList<Member>();
        var unproven = new ArrayList<String>();
        for (var backup : BackupDirectory.in(target)) {
            if (backup.isUnfinished() || !backup.vm().equals(vm) || BackupChain.isRemoved(backup)) {
                continue;
            }
            var sequence = sequence(backup, newest).filter(number -> number < newest.sequence());
            if (sequence.isEmpty()) {
                if (isOrphan(backup, newest)) {
                    unproven.add(backup.name());
                }
            } else if (Verification.missing(backup).isEmpty()) {
                older.add(new Member(backup, sequence.get()));
            } else {
                warnings.add(backup.name() + " is damaged and was neither counted nor removed");
            }
        }
        if (!unproven.isEmpty()) {
            warnings.add(
                    "kept %d older backup(s) from an earlier VM or of unknown origin, such as %s; remove them manually when no longer needed"
                            .formatted(unproven.size(), unproven.getFirst()));
        }
        var removed = new ArrayList<String>();

        var content = content(completed);
        var duplicates =
                older.stream()
                        .filter(old ->
                                newest.series().equals(BackupOptions.DAILY.series())
                                        && content(old.backup()).equals(content))
                        .collect(Collectors.toSet());
        var children = BackupChain.children(target, vm);
        // Newest first, so that an interruption leaves no backup without its parent.
        for (var old :
                Retention.expired(older, keep, duplicates::contains, Member::sequence).stream()
                        .sorted(Comparator.comparingLong(Member::sequence).reversed())
                        .toList()) {
            var name = old.backup().name();
            if (children.getOrDefault(name, Set.of()).isEmpty()) {
                remove(old.backup(), needed, guard, children)
                        .ifPresentOrElse(
                                why -> warnings.addFirst(name + " was not removed: " + why),
                                () -> removed.addFirst(name));
            }
        }
        return new Pruned(removed, warnings);
    }

    /**
     * Returns the backup's place in this series. Those known only from the journal come before all
     * others.
     */
    private Optional<Long> sequence(BackupDirectory backup, Origin newest) {
        var manifest = backup.manifest();
        if (manifest.filter(known -> !known.directory().equals(backup.name())).isPresent()) {
            return Optional.empty();
        }
        if (manifest.flatMap(BackupManifest::origin).isPresent()) {
            return origin(backup).filter(newest::continues).map(Origin::sequence);
        }
        long index = history.recorded().indexOf(backup.name());
        return index < 0 ? Optional.empty() : Optional.of(index - history.recorded().size());
    }

    private static Map<String, Checksum> content(BackupDirectory backup) {
        var images = new HashMap<>(backup.manifest().map(BackupManifest::files).orElse(Map.of()));
        images.remove(BackupDirectory.SPECIFICATION);
        return images;
    }

    /** Whether no retention will ever remove the backup. */
    private boolean isOrphan(BackupDirectory backup, Origin newest) {
        return backup.origin().isEmpty()
                || origin(backup)
                        .filter(old ->
                                old.series().equals(newest.series()) && !newest.continues(old))
                        .isPresent();
    }

    /** Returns why the backup stays; empty if it is gone. */
    private static Optional<String> remove(
            BackupDirectory backup,
            Set<String> needed,
            RemovalGuard guard,
            Map<String, Set<String>> children) {
        try {
            BackupChain.requireUnused(backup, needed);
            if (hasOtherFiles(backup, backup.images()::contains)) {
                return Optional.of("it contains files that Belay did not write");
            }
            guard.remove(
                    backup.path().toString(),
                    neededNow -> {
                        BackupChain.requireUnused(backup, neededNow);
                        BackupChain.delete(backup, children, neededNow);
                    });
            return Optional.empty();
        } catch (FileSystemException e) {
            return Optional.of("cannot delete " + e.getMessage());
        } catch (IOException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private static boolean hasOtherFiles(BackupDirectory backup, Predicate<String> isImage)
            throws IOException {
        return !backup.files().stream()
                .allMatch(
                        isImage.or(
                                Set.of(BackupDirectory.MANIFEST, BackupDirectory.SPECIFICATION)
                                        ::contains));
    }

    /**
     * Removes unfinished backups of this VM that a crashed server left, and returns their names.
     *
     * @param now by the target's clock, which also stamps the files of a backup in progress
     */
    public List<String> removeAbandoned(Instant now) throws IOException {
        var removed = new ArrayList<String>();
        for (var backup : BackupDirectory.in(target)) {
            if (backup.isUnfinished()
                    && origin(backup).isPresent()
                    && !hasOtherFiles(backup, file -> file.endsWith(".qcow2"))
                    && lastWritten(backup).plus(ABANDONED_AFTER).isBefore(now)) {
                backup.delete();
                removed.add(backup.name());
            }
        }
        return removed;
    }

    private static Instant lastWritten(BackupDirectory backup) throws IOException {
        return Instant.ofEpochMilli(
                backup.files().stream()
                        .mapToLong(file -> backup.path().resolve(file).toFile().lastModified())
                        .max()
                        .orElse(0));
    }

    static Path real(Path directory) {
        try {
            return directory.toRealPath();
        } catch (IOException _) {
            // A VM's image need not be on this server.
            return directory;
        }
    }
}
