package dev.belay.backup;

import dev.belay.job.ByteCounter;
import dev.belay.model.ByteProgress;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;

/**
 * The result of comparing a backup with its checksums.
 *
 * @param problems a description of each damaged file
 */
public record BackupVerification(Integrity result, List<String> problems) {
    public enum Integrity {
        INTACT,
        /** All files exist, but the backup has no checksums: it is cloned, or from Belay 0.2.0. */
        UNVERIFIABLE,
        DAMAGED
    }

    /**
     * Verifies every file of the backup. For an incremental backup, also verifies the disk images
     * of the earlier backups that it depends on (its ancestors).
     */
    public static BackupVerification verify(
            BackupDirectory backup, Consumer<ByteProgress> progress) {
        return verify(backup, progress, new HashMap<>());
    }

    /**
     * Verifies a backup, reusing earlier results.
     *
     * @param resultCache the results by file, so that ancestors shared by several backups are read
     *     only once
     */
    public static BackupVerification verify(
            BackupDirectory backup,
            Consumer<ByteProgress> progress,
            Map<Path, Optional<String>> resultCache) {
        var problems = new ArrayList<>(findMissingOrTruncatedFiles(backup));
        // Read the files disk by disk, newest image first. A concurrent incremental backup reads
        // them in the same order.
        var checksumsByFile =
                new TreeMap<Path, Checksum>(
                        Comparator.comparing(Path::getFileName)
                                .thenComparing(Comparator.reverseOrder()));
        checksums(backup)
                .forEach((name, checksum) ->
                        checksumsByFile.put(backup.path().resolve(name), checksum));
        if (problems.isEmpty()) {
            for (var ancestor : BackupChain.ancestors(backup)) {
                checksums(ancestor)
                        .forEach((name, checksum) ->
                                checksumsByFile.put(ancestor.path().resolve(name), checksum));
                checksumsByFile.remove(ancestor.path().resolve(BackupDirectory.SPEC_FILE));
            }
            var bytesReadListener =
                    new ByteCounter(
                            checksumsByFile.values().stream().mapToLong(Checksum::bytes).sum(),
                            progress);
            checksumsByFile.forEach((file, checksum) ->
                    resultCache
                            .computeIfAbsent(
                                    file, _ -> findMismatch(file, checksum, bytesReadListener))
                            .map(problem ->
                                    file.startsWith(backup.path())
                                            ? problem
                                            : ancestorProblem(
                                                    new BackupDirectory(file.resolveSibling("")),
                                                    problem))
                            .ifPresent(problems::add));
            problems.addAll(KnownDamage.findRefusedImages(backup));
        }
        var resultIfUndamaged =
                checksumsByFile.isEmpty()
                                || checksumsByFile.values().stream().anyMatch(Checksum::lacksHash)
                        ? Integrity.UNVERIFIABLE
                        : Integrity.INTACT;
        return new BackupVerification(
                problems.isEmpty() ? resultIfUndamaged : Integrity.DAMAGED, List.copyOf(problems));
    }

    /**
     * Returns whether all files of the backup and its ancestors are complete, and none was modified
     * after its manifest.
     */
    static boolean isUntouched(BackupDirectory backup) {
        return findMissingOrTruncatedFiles(backup).isEmpty()
                && BackupChain.withAncestors(backup).stream()
                        .allMatch(BackupVerification::areFilesOlderThanManifest);
    }

    private static boolean areFilesOlderThanManifest(BackupDirectory backup) {
        long completedAt =
                backup.path().resolve(BackupDirectory.MANIFEST_FILE).toFile().lastModified();
        return backup.hasManifestFile()
                && checksums(backup).keySet().stream()
                        .allMatch(name ->
                                backup.path().resolve(name).toFile().lastModified() <= completedAt);
    }

    /** Checks the backup and its ancestors without computing checksums. */
    public static List<String> findMissingOrTruncatedFiles(BackupDirectory backup) {
        var problems = new ArrayList<>(findOwnFileProblems(backup));
        var ancestors = BackupChain.ancestors(backup);
        for (var ancestor : ancestors) {
            if (!Files.isDirectory(ancestor.path(), LinkOption.NOFOLLOW_LINKS)) {
                problems.add(
                        "it depends on the backup %s, which is missing".formatted(ancestor.name()));
            } else if (!ancestor.hasManifestFile()) {
                problems.add(
                        ancestorProblem(ancestor, BackupDirectory.MANIFEST_FILE + " is missing"));
            } else {
                findOwnFileProblems(ancestor)
                        .forEach(problem -> problems.add(ancestorProblem(ancestor, problem)));
            }
        }
        if (ancestors.size() >= BackupChain.MAX_LENGTH) {
            problems.add(
                    "its chain is circular or has more than %d backups"
                            .formatted(BackupChain.MAX_LENGTH));
        }
        return problems.stream().distinct().toList();
    }

    static String ancestorProblem(BackupDirectory ancestor, String problem) {
        return "it depends on the backup %s, where %s".formatted(ancestor.name(), problem);
    }

    private static Map<String, Checksum> checksums(BackupDirectory backup) {
        return backup.manifest().map(BackupManifest::files).orElse(Map.of());
    }

    private static List<String> findOwnFileProblems(BackupDirectory backup) {
        if (backup.isUnfinished()) {
            return List.of("it was never completed");
        }
        if (Files.isSymbolicLink(backup.path())) {
            return List.of("it is a symbolic link, not a directory");
        }
        if (backup.specification().isEmpty()) {
            return List.of(backup.specificationProblem());
        }
        if (!backup.hasManifestFile()) {
            return backup.imageNames().stream()
                    .filter(image -> backup.virtualSizeBytes(image).isEmpty())
                    .map(image -> image + " is missing or not a qcow2 image")
                    .toList();
        }
        var checksumsByFile = backup.manifest().map(BackupManifest::files).orElse(Map.of());
        if (!checksumsByFile.containsKey(BackupDirectory.SPEC_FILE)
                || !checksumsByFile.keySet().containsAll(backup.imageNames())) {
            return List.of(
                    BackupDirectory.MANIFEST_FILE + " is invalid or does not list all files");
        }
        var problems = new ArrayList<String>();
        checksumsByFile.forEach((name, checksum) -> {
            var file = backup.path().resolve(name).toFile();
            if (!file.isFile()) {
                problems.add(name + " is missing");
            } else if (Files.isSymbolicLink(file.toPath())) {
                problems.add(name + " is a symbolic link");
            } else if (file.length() != checksum.bytes()) {
                problems.add(
                        "%s has %d bytes instead of %d"
                                .formatted(name, file.length(), checksum.bytes()));
            }
        });
        return problems;
    }

    /**
     * Verifies one disk image and its backing images, and describes the first damage found. Images
     * without a recorded checksum are skipped.
     */
    public static Optional<String> verifyImage(Path image, Consumer<ByteProgress> progress) {
        var backup = new BackupDirectory(image.resolveSibling(""));
        var imageName = String.valueOf(image.getFileName());
        long totalBytes =
                Stream.concat(Stream.of(backup), BackupChain.ancestors(backup).stream())
                        .flatMap(chainMember ->
                                Stream.ofNullable(checksums(chainMember).get(imageName)))
                        .mapToLong(Checksum::bytes)
                        .sum();
        var bytesReadListener = new ByteCounter(totalBytes, progress);
        return findMismatch(backup, imageName, bytesReadListener)
                .or(() ->
                        BackupChain.ancestors(backup).stream()
                                .flatMap(chainMember ->
                                        findMismatch(chainMember, imageName, bytesReadListener)
                                                .map(problem ->
                                                        ancestorProblem(chainMember, problem))
                                                .stream())
                                .findFirst());
    }

    private static Optional<String> findMismatch(
            BackupDirectory backup, String name, LongConsumer bytesReadListener) {
        return Optional.ofNullable(checksums(backup).get(name))
                .flatMap(checksum ->
                        findMismatch(backup.path().resolve(name), checksum, bytesReadListener));
    }

    /** Reads one file, and records the result in its {@link DamageMarker}. */
    static Optional<String> findMismatch(
            Path file, Checksum expected, LongConsumer bytesReadListener) {
        try {
            var actual =
                    expected.lacksHash()
                            ? Checksum.withoutHash(Files.size(file))
                            : hash(file, bytesReadListener);
            DamageMarker.update(file, !actual.equals(expected));
            return actual.equals(expected)
                    ? Optional.empty()
                    : Optional.of(file.getFileName() + " does not match its checksum");
        } catch (IOException e) {
            // A file that cannot even be opened, or a canceled read, says nothing about the data.
            if (!(e instanceof FileSystemException || e instanceof ClosedChannelException)) {
                DamageMarker.update(file, true);
            }
            return Optional.of(
                    "%s cannot be read (%s)".formatted(file.getFileName(), e.getMessage()));
        }
    }

    /** A restart of the storage server fails a read too, so only a second failure counts. */
    private static Checksum hash(Path file, LongConsumer bytesReadListener) throws IOException {
        try {
            return Checksum.of(file, bytesReadListener, LinkOption.NOFOLLOW_LINKS);
        } catch (FileSystemException | ClosedChannelException e) {
            throw e;
        } catch (IOException _) {
            return Checksum.of(file, bytesReadListener, LinkOption.NOFOLLOW_LINKS);
        }
    }
}
