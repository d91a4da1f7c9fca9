package dev.belay.backup;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Finds what is wrong with a backup without reading its data: missing and truncated files, images
 * that name other files, and failed verifications. An instance remembers what it has read, so it
 * serves one pass over a directory. All methods block.
 */
public final class KnownDamage {
    private final Map<BackupDirectory, List<String>> imageProblems = new HashMap<>();

    /** Returns the first reason why the backup cannot be restored. */
    public Optional<String> find(BackupDirectory backup) {
        return BackupVerification.findMissingOrTruncatedFiles(backup).stream()
                .findFirst()
                .or(() -> findFailedVerification(backup.path().resolve(BackupDirectory.SPEC_FILE)))
                .or(() -> inChain(backup, this::findImageProblems).stream().findFirst());
    }

    private List<String> findImageProblems(BackupDirectory backup) {
        return imageProblems.computeIfAbsent(
                backup,
                _ ->
                        Stream.concat(
                                        backup.imageNames().stream()
                                                .map(backup.path()::resolve)
                                                .flatMap(image ->
                                                        findFailedVerification(image).stream()),
                                        findOwnRefusedImages(backup).stream())
                                .toList());
    }

    private static Optional<String> findFailedVerification(Path file) {
        return Optional.of(file.getFileName() + " failed its last verification")
                .filter(_ -> DamageMarker.isSet(file));
    }

    /** Describes the images of the chain that {@link BackupImage} refuses. */
    static List<String> findRefusedImages(BackupDirectory backup) {
        return inChain(backup, KnownDamage::findOwnRefusedImages);
    }

    private static List<String> findOwnRefusedImages(BackupDirectory backup) {
        return backup.imageNames().stream()
                .flatMap(name -> BackupImage.findProblem(backup, name).stream())
                .distinct()
                .toList();
    }

    private static List<String> inChain(
            BackupDirectory backup, Function<BackupDirectory, List<String>> check) {
        var problems = new ArrayList<>(check.apply(backup));
        for (var ancestor : BackupChain.ancestors(backup)) {
            check.apply(ancestor)
                    .forEach(problem ->
                            problems.add(BackupVerification.ancestorProblem(ancestor, problem)));
        }
        return problems;
    }
}
