package dev.belay.backup;

import dev.belay.os.DurableFile;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** How incremental backups depend on each other. Blocks. */
public final class BackupChain {
    /** Restoring opens each link, and one damaged link spoils all later ones. */
    public static final int MAX_LENGTH = 16;

    /** Marks a backup that was removed while others depended on it. */
    private static final String REMOVED_MARKER = "removed";

    private BackupChain() {}

    /** Returns the backups that this one depends on, nearest first. The last may be missing. */
    static List<BackupDirectory> ancestors(BackupDirectory backup) {
        return Stream.iterate(
                        backup.parent(),
                        Optional::isPresent,
                        link -> link.flatMap(BackupDirectory::parent))
                .limit(MAX_LENGTH)
                .flatMap(Optional::stream)
                .toList();
    }

    /**
     * Returns the names of the backups that are based on each one. Unfinished, renamed and foreign
     * ones count, too. Fails if it cannot be determined for a backup of this VM.
     */
    static Map<String, Set<String>> childrenByParent(Path target, String vm) throws IOException {
        var children = new HashMap<String, Set<String>>();
        for (var backup : BackupDirectory.listIn(target)) {
            var manifest = backup.manifest();
            var parents =
                    manifest.isEmpty() && backup.vmName().equals(vm)
                            ? backup.backingDirectories()
                            : manifest.flatMap(BackupManifest::parent).stream().toList();
            parents.forEach(parent ->
                    children.computeIfAbsent(parent, _ -> new HashSet<>()).add(backup.name()));
        }
        return children;
    }

    public static boolean isMarkedRemoved(BackupDirectory backup) {
        return Files.exists(backup.path().resolve(REMOVED_MARKER));
    }

    /** Deletes a backup, or hides it until no other one depends on it. */
    public static void remove(BackupDirectory backup, RemovalGuard guard) throws IOException {
        var children = childrenByParent(backup.path().resolveSibling(""), backup.vmName());
        guard.remove(
                backup.path().toString(),
                directoriesInUse -> {
                    requireUnused(backup, directoriesInUse);
                    DurableFile.write(backup.path().resolve(REMOVED_MARKER), "");
                    deleteIfMarkedAndUnused(backup, children, directoriesInUse);
                });
    }

    static void requireUnused(BackupDirectory backup, Set<String> directoriesInUse) throws IOException {
        if (isAmong(backup, directoriesInUse)) {
            throw new IOException("a restore or a VM still needs its files");
        }
    }

    private static boolean isAmong(BackupDirectory backup, Set<String> directories) {
        return directories.stream()
                .map(Path::of)
                .map(BackupSeries::realPath)
                .anyMatch(BackupSeries.realPath(backup.path())::equals);
    }

    /** Deletes this backup and then its ancestors, as far as they are removed and not needed. */
    private static void deleteIfMarkedAndUnused(
            BackupDirectory backup, Map<String, Set<String>> children, Set<String> directoriesInUse)
            throws IOException {
        if (isMarkedRemoved(backup)
                && children.getOrDefault(backup.name(), Set.of()).isEmpty()
                && !isAmong(backup, directoriesInUse)) {
            delete(backup, children, directoriesInUse);
        }
    }

    /** Deletes a backup that has no children, and the removed ones that only it needed. */
    static void delete(
            BackupDirectory backup, Map<String, Set<String>> children, Set<String> directoriesInUse)
            throws IOException {
        var parent = backup.parent();
        backup.delete();
        if (parent.isPresent()) {
            children.getOrDefault(parent.get().name(), new HashSet<>()).remove(backup.name());
            deleteIfMarkedAndUnused(parent.get(), children, directoriesInUse);
        }
    }
}
