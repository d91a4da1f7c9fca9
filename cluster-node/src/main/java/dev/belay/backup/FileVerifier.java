package dev.belay.backup;

import dev.belay.job.ByteCounter;
import dev.belay.model.ByteProgress;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/** Compares files of backups with their checksums, and reads none twice. All methods block. */
final class FileVerifier {
    private final Map<Path, Optional<String>> problemsByFile = new HashMap<>();

    BackupVerification verify(BackupDirectory backup, Consumer<ByteProgress> progress) {
        return BackupVerification.verify(backup, progress, problemsByFile);
    }

    /** Describes the first damaged file, and reads no further. */
    Optional<String> findDamage(Map<Path, Checksum> files, Consumer<ByteProgress> progress) {
        var counter =
                new ByteCounter(
                        files.entrySet().stream()
                                .filter(file -> !problemsByFile.containsKey(file.getKey()))
                                .mapToLong(file -> file.getValue().bytes())
                                .sum(),
                        progress);
        for (var file : new TreeMap<>(files).entrySet()) {
            var problem =
                    problemsByFile.computeIfAbsent(
                            file.getKey(),
                            path ->
                                    BackupVerification.findMismatch(
                                            path, file.getValue(), counter));
            if (problem.isPresent()) {
                var backup = new BackupDirectory(file.getKey().resolveSibling(""));
                return Optional.of("%s is damaged (%s)".formatted(backup.name(), problem.get()));
            }
        }
        return Optional.empty();
    }
}
