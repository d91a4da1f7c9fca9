package dev.belay.backup;

import dev.belay.decision.backup.Retention;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * What retention will remove from a series, and which files must first match their checksums
 * (safety rule 49).
 *
 * <p>Each removal needs a newer backup that stays. Only those files of it are read that the removed
 * backup does not share: if a shared file is damaged, the removed backup was useless too. A whole
 * chain is therefore read only when it replaces another chain.
 *
 * @param removals newest first
 * @param warnings the reasons for keeping backups that the user may expect to be deleted
 */
record RemovalPlan(
        List<BackupDirectory> removals, Map<Path, Checksum> filesToVerify, List<String> warnings) {

    /**
     * Reads manifests, but no images. This method blocks.
     *
     * @param series the backups without known damage, oldest first. The last one is being written
     *     or has just been hashed, so its own files are not read again.
     * @param expired the backups that neither retention nor another backup needs
     */
    static RemovalPlan of(
            List<BackupDirectory> series,
            Predicate<BackupDirectory> expired,
            List<String> earlierWarnings) {
        var warnings = new ArrayList<>(earlierWarnings);
        var removals = new ArrayList<BackupDirectory>();
        var filesToVerify = new TreeMap<Path, Checksum>();
        var filesByBackup = new HashMap<BackupDirectory, Map<Path, Checksum>>();
        var newerBackups = new ArrayList<BackupDirectory>();
        for (var backup : series.reversed()) {
            if (!expired.test(backup)) {
                if (backup.manifest().filter(manifest -> !manifest.hasClonedImage()).isPresent()) {
                    newerBackups.add(backup);
                }
                continue;
            }
            var ownFiles = requiredFiles(backup);
            var unreadFiles = new HashMap<BackupDirectory, Map<Path, Checksum>>();
            for (var newer : newerBackups) {
                var files =
                        new HashMap<>(
                                filesByBackup.computeIfAbsent(newer, RemovalPlan::requiredFiles));
                files.keySet()
                        .removeIf(file ->
                                ownFiles.containsKey(file)
                                        || filesToVerify.containsKey(file)
                                        || file.startsWith(series.getLast().path()));
                unreadFiles.put(newer, files);
            }
            var replacement =
                    Retention.selectReplacement(
                            backup,
                            newerBackups,
                            candidate -> candidate.sourceDoubt().isPresent(),
                            candidate -> totalBytes(unreadFiles.getOrDefault(candidate, Map.of())));
            if (replacement.isPresent()) {
                removals.add(backup);
                filesToVerify.putAll(unreadFiles.getOrDefault(replacement.get(), Map.of()));
            } else {
                warnings.addFirst(
                        backup.name() + " was not removed: no newer backup is known to be intact");
            }
        }
        return new RemovalPlan(removals, filesToVerify, warnings);
    }

    /** Returns the files that a restore of the backup reads. */
    static Map<Path, Checksum> requiredFiles(BackupDirectory backup) {
        var files = new HashMap<Path, Checksum>();
        for (var member : BackupChain.withAncestors(backup)) {
            files.putAll(member.checksums());
            if (!member.equals(backup)) {
                files.remove(member.path().resolve(BackupDirectory.SPEC_FILE));
            }
        }
        return files;
    }

    private static long totalBytes(Map<Path, Checksum> files) {
        return files.values().stream().mapToLong(Checksum::bytes).sum();
    }
}
