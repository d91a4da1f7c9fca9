package dev.belay.backup;

import dev.belay.model.ByteCount;
import java.io.IOException;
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
 * @param problems what is damaged, one phrase per file
 */
public record Verification(Integrity result, List<String> problems) {
    public enum Integrity {
        INTACT,
        /** All files are there, but the backup was made by 0.2.0, without checksums. */
        UNVERIFIABLE,
        DAMAGED
    }

    /** Reads every file of the backup, and the images that it depends on. */
    public static Verification of(BackupDirectory backup, Consumer<ByteCount> progress) {
        return of(backup, progress, new HashMap<>());
    }

    /**
     * @param known the results for files that were read before, so that a chain is read only once
     */
    public static Verification of(
            BackupDirectory backup,
            Consumer<ByteCount> progress,
            Map<Path, Optional<String>> known) {
        var problems = new ArrayList<>(missing(backup));
        // Disk by disk, which is the order in which a backup reads its chain.
        var files =
                new TreeMap<Path, Checksum>(
                        Comparator.comparing(Path::getFileName)
                                .thenComparing(Comparator.reverseOrder()));
        sums(backup).forEach((name, sum) -> files.put(backup.path().resolve(name), sum));
        if (problems.isEmpty()) {
            for (var link : BackupChain.ancestors(backup)) {
                sums(link).forEach((name, sum) -> files.put(link.path().resolve(name), sum));
                files.remove(link.path().resolve(BackupDirectory.SPECIFICATION));
            }
            var blocks =
                    Checksum.bytesOf(
                            files.values().stream().mapToLong(Checksum::bytes).sum(), progress);
            files.forEach((file, sum) ->
                    known.computeIfAbsent(file, _ -> mismatch(file, sum, blocks))
                            .map(why ->
                                    file.startsWith(backup.path())
                                            ? why
                                            : inherited(
                                                    new BackupDirectory(file.resolveSibling("")),
                                                    why))
                            .ifPresent(problems::add));
        }
        var undamaged = files.isEmpty() ? Integrity.UNVERIFIABLE : Integrity.INTACT;
        return new Verification(
                problems.isEmpty() ? undamaged : Integrity.DAMAGED, List.copyOf(problems));
    }

    /** Finds what can be seen without reading the images: missing and truncated files. */
    public static List<String> missing(BackupDirectory backup) {
        var problems = new ArrayList<>(missingHere(backup));
        var chain = BackupChain.ancestors(backup);
        for (var link : chain) {
            if (!Files.isDirectory(link.path(), LinkOption.NOFOLLOW_LINKS)) {
                problems.add(
                        "it depends on the backup %s, which is missing".formatted(link.name()));
            } else if (!link.hasManifest()) {
                problems.add(inherited(link, BackupDirectory.MANIFEST + " is missing"));
            } else {
                missingHere(link).forEach(why -> problems.add(inherited(link, why)));
            }
        }
        if (chain.size() >= BackupChain.MAX_LENGTH) {
            problems.add(
                    "its chain is circular or has more than %d backups"
                            .formatted(BackupChain.MAX_LENGTH));
        }
        return problems.stream().distinct().toList();
    }

    private static String inherited(BackupDirectory link, String why) {
        return "it depends on the backup %s, where %s".formatted(link.name(), why);
    }

    private static Map<String, Checksum> sums(BackupDirectory backup) {
        return backup.manifest().map(BackupManifest::files).orElse(Map.of());
    }

    private static List<String> missingHere(BackupDirectory backup) {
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
    public static Optional<String> ofImage(Path image, Consumer<ByteCount> progress) {
        var backup = new BackupDirectory(image.resolveSibling(""));
        var name = String.valueOf(image.getFileName());
        long total =
                Stream.concat(Stream.of(backup), BackupChain.ancestors(backup).stream())
                        .flatMap(link -> Stream.ofNullable(sums(link).get(name)))
                        .mapToLong(Checksum::bytes)
                        .sum();
        var blocks = Checksum.bytesOf(total, progress);
        return mismatch(backup, name, blocks)
                .or(() ->
                        BackupChain.ancestors(backup).stream()
                                .flatMap(link ->
                                        mismatch(link, name, blocks)
                                                .map(why -> inherited(link, why))
                                                .stream())
                                .findFirst());
    }

    private static Optional<String> mismatch(
            BackupDirectory backup, String name, LongConsumer progress) {
        return Optional.ofNullable(sums(backup).get(name))
                .flatMap(sum -> mismatch(backup.path().resolve(name), sum, progress));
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
