package dev.belay.backup;

import dev.belay.os.DurableFile;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Resolves the dependencies between incremental backups, and deletes backups without breaking a
 * chain. All methods block.
 */
public final class BackupChain {
    /**
     * The length is limited because a restore opens every backup in the chain, and a damaged backup
     * invalidates all later backups.
     */
    public static final int MAX_LENGTH = 64;

    /** The limit outside backup jobs. */
    static final int DEFAULT_LENGTH = 16;

    /**
     * The file that marks a backup as removed. A marked backup is hidden, but stays on disk while
     * other backups depend on it.
     */
    private static final String REMOVED_MARKER = "removed";

    private BackupChain() {}

    /**
     * Returns the backups that the given backup depends on, nearest first. The last one in the list
     * may be missing from disk.
     */
    static List<BackupDirectory> ancestors(BackupDirectory backup) {
        return Stream.iterate(
                        backup.parentBackup(),
                        Optional::isPresent,
                        ancestor -> ancestor.flatMap(BackupDirectory::parentBackup))
                .limit(MAX_LENGTH)
                .flatMap(Optional::stream)
                .toList();
    }

    /**
     * Maps each backup's name to the names of its children. Unfinished backups, renamed backups and
     * backups of other VMs also count as children.
     *
     * @throws IOException if a backup of this VM has a parent that cannot be determined
     */
    static Map<String, Set<String>> childrenByParent(Path backupsDirectory, String vm)
            throws IOException {
        var childrenByParent = new HashMap<String, Set<String>>();
        var index = BackupIndex.of(backupsDirectory);
        index.parentsOfOthers(vm)
                .forEach((child, parent) ->
                        childrenByParent.computeIfAbsent(parent, _ -> new HashSet<>()).add(child));
        for (var backup : index.candidatesFor(vm)) {
            var manifest = backup.manifest();
            var parents =
                    manifest.isEmpty() && backup.vmName().equals(vm)
                            ? backup.backingDirectories()
                            : manifest.flatMap(BackupManifest::parent).stream().toList();
            parents.forEach(parent ->
                    childrenByParent
                            .computeIfAbsent(parent, _ -> new HashSet<>())
                            .add(backup.name()));
        }
        return childrenByParent;
    }

    /**
     * Returns whether a backup that stays depends on the named one.
     *
     * @param isGoing whether a backup is to be deleted as soon as nothing depends on it
     */
    static boolean isStillNeeded(
            String name, Map<String, Set<String>> childrenByParent, Predicate<String> isGoing) {
        var descendants = new HashSet<String>();
        var pending = new ArrayDeque<>(List.of(name));
        while (!pending.isEmpty()) {
            for (var child : childrenByParent.getOrDefault(pending.remove(), Set.of())) {
                if (!isGoing.test(child)) {
                    return true;
                }
                if (descendants.add(child)) {
                    pending.add(child);
                }
            }
        }
        return false;
    }

    public static boolean isMarkedRemoved(BackupDirectory backup) {
        return Files.exists(backup.path().resolve(REMOVED_MARKER));
    }

    /** Marks a backup as removed. Its files are deleted once no other backup depends on it. */
    public static void remove(BackupDirectory backup, RemovalGuard guard) throws IOException {
        var childrenByParent = childrenByParent(backup.path().resolveSibling(""), backup.vmName());
        guard.remove(
                backup.path().toString(),
                directoriesInUse -> {
                    requireUnused(backup, directoriesInUse);
                    DurableFile.write(backup.path().resolve(REMOVED_MARKER), "");
                    deleteIfMarkedAndUnused(backup, childrenByParent, directoriesInUse);
                });
    }

    static void requireUnused(BackupDirectory backup, Set<String> directoriesInUse)
            throws IOException {
        if (isAmong(backup, directoriesInUse)) {
            throw new IOException(
                    "a restore or a VM still needs its files, or they were browsed in the last ten minutes");
        }
    }

    private static boolean isAmong(BackupDirectory backup, Set<String> directories) {
        return directories.stream()
                .map(Path::of)
                .map(BackupSeries::realPath)
                .anyMatch(BackupSeries.realPath(backup.path())::equals);
    }

    private static void deleteIfMarkedAndUnused(
            BackupDirectory backup,
            Map<String, Set<String>> childrenByParent,
            Set<String> directoriesInUse)
            throws IOException {
        if (Files.isDirectory(backup.path(), LinkOption.NOFOLLOW_LINKS)
                && isMarkedRemoved(backup)
                && childrenByParent.getOrDefault(backup.name(), Set.of()).isEmpty()
                && !isAmong(backup, directoriesInUse)) {
            delete(backup, childrenByParent, directoriesInUse);
        }
    }

    /**
     * Deletes a backup that has no children, and then those ancestors that are marked as removed
     * and are no longer needed.
     */
    static void delete(
            BackupDirectory backup,
            Map<String, Set<String>> childrenByParent,
            Set<String> directoriesInUse)
            throws IOException {
        var parent = backup.parentBackup();
        backup.delete();
        if (parent.isPresent()) {
            childrenByParent
                    .getOrDefault(parent.get().name(), new HashSet<>())
                    .remove(backup.name());
            deleteIfMarkedAndUnused(parent.get(), childrenByParent, directoriesInUse);
        }
    }

    /** Returns the backup and those that it depends on, oldest first. */
    static List<BackupDirectory> withAncestors(BackupDirectory backup) {
        return Stream.concat(ancestors(backup).reversed().stream(), Stream.of(backup)).toList();
    }
}
