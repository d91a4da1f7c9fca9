package dev.belay.health;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A mounted file system.
 *
 * @param device its major and minor number, such as "9:0"
 */
record Mount(Path point, String device, String type, String source) {
    private static final Pattern LINE =
            Pattern.compile("\\d+ \\d+ (\\d+:\\d+) \\S+ (/\\S*) .* - (\\S+) ([!-~]+) .*");

    /** Returns the file systems that hold the directories or are mounted inside them. */
    static List<Mount> holding(Path root, List<Path> directories) {
        var mounts = readTable(root).lines().flatMap(line -> parse(line).stream()).toList();
        var found = new LinkedHashSet<Mount>();
        for (var directory : directories.stream().map(KernelFiles::resolveLinks).toList()) {
            // Of two mounts at one point, the later hides the earlier.
            mounts.reversed().stream()
                    .filter(mount -> directory.startsWith(mount.point()))
                    .max(Comparator.comparingInt(mount -> mount.point().getNameCount()))
                    .ifPresent(found::add);
            mounts.stream()
                    .filter(mount ->
                            mount.point().startsWith(directory) && !mount.point().equals(directory))
                    .forEach(found::add);
        }
        return List.copyOf(found);
    }

    /**
     * An empty result would make every array look removed, so a failure counts as a missed poll.
     */
    private static String readTable(Path root) {
        try {
            return new String(
                    Files.readAllBytes(root.resolve("proc/self/mountinfo")),
                    StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Optional<Mount> parse(String line) {
        var fields = LINE.matcher(line);
        try {
            return fields.matches()
                    ? Optional.of(
                            new Mount(
                                    Path.of(unescape(fields.group(2))),
                                    fields.group(1),
                                    fields.group(3),
                                    unescape(fields.group(4))))
                    : Optional.empty();
        } catch (InvalidPathException _) {
            return Optional.empty();
        }
    }

    private static String unescape(String text) {
        return text.replace("\\040", " ");
    }
}
