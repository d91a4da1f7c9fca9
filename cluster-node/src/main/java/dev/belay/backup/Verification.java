package dev.belay.backup;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;

/**
 * The result of comparing a backup with its checksums.
 *
 * @param problems what is damaged, one phrase per file
 */
public record Verification(Integrity result, List<String> problems) {
    public enum Integrity {
        INTACT,
        /** All files are there, but the backup was made by 0.2.0, without checksums. */
        UNVERIFIABLE,
        DAMAGED
    }

    /** Reads every file of the backup. */
    public static Verification of(BackupDirectory backup, IntConsumer progress) {
        var problems = new ArrayList<>(missing(backup));
        var files = backup.manifest().map(BackupManifest::files).orElse(Map.of());
        if (problems.isEmpty()) {
            var blocks =
                    Checksum.percentOf(
                            files.values().stream().mapToLong(Checksum::bytes).sum(), progress);
            files.forEach((name, sum) ->
                    mismatch(backup.path().resolve(name), sum, blocks).ifPresent(problems::add));
        }
        var undamaged = files.isEmpty() ? Integrity.UNVERIFIABLE : Integrity.INTACT;
        return new Verification(
                problems.isEmpty() ? undamaged : Integrity.DAMAGED, List.copyOf(problems));
    }

    /** Finds what can be seen without reading the images: missing and truncated files. */
    static List<String> missing(BackupDirectory backup) {
        if (backup.isUnfinished()) {
            return List.of("it was never completed");
        }
        if (backup.specification().isEmpty()) {
            return List.of(BackupDirectory.SPECIFICATION + " is missing or invalid");
        }
        if (!backup.hasManifest()) {
            return backup.images().stream()
                    .filter(image -> backup.diskSize(image).isEmpty())
                    .map(image -> image + " is missing or not a qcow2 image")
                    .toList();
        }
        var files = backup.manifest().map(BackupManifest::files).orElse(Map.of());
        if (!files.containsKey(BackupDirectory.SPECIFICATION)
                || !files.keySet().containsAll(backup.images())) {
            return List.of(BackupDirectory.MANIFEST + " is invalid or does not list all files");
        }
        var problems = new ArrayList<String>();
        files.forEach((name, sum) -> {
            var file = backup.path().resolve(name).toFile();
            if (!file.isFile()) {
                problems.add(name + " is missing");
            } else if (file.length() != sum.bytes()) {
                problems.add(
                        "%s has %d bytes instead of %d"
                                .formatted(name, file.length(), sum.bytes()));
            }
        });
        return problems;
    }

    /** Checks one disk image; empty if it is intact or belongs to no backup with checksums. */
    public static Optional<String> ofImage(Path image) {
        return new BackupDirectory(image.resolveSibling(""))
                .manifest()
                .map(manifest -> manifest.files().get(String.valueOf(image.getFileName())))
                .flatMap(sum -> mismatch(image, sum, _ -> {}));
    }

    private static Optional<String> mismatch(Path file, Checksum expected, LongConsumer progress) {
        try {
            return Checksum.of(file, progress).equals(expected)
                    ? Optional.empty()
                    : Optional.of(file.getFileName() + " does not match its checksum");
        } catch (IOException e) {
            return Optional.of(
                    "%s cannot be read (%s)".formatted(file.getFileName(), e.getMessage()));
        }
    }
}
