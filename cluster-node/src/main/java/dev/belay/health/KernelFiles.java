package dev.belay.health;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Reads small files under {@code /sys} and {@code /proc}. A missing or malformed file gives an
 * empty result.
 */
final class KernelFiles {
    private static final int MAX_BYTES = 4096;

    private KernelFiles() {}

    static Optional<String> readText(Path file) {
        try (var in = Files.newInputStream(file)) {
            return Optional.of(new String(in.readNBytes(MAX_BYTES), UTF_8).strip());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    static String readOrEmpty(Path file) {
        return readText(file).orElse("");
    }

    static Path resolveLinks(Path path) {
        try {
            return path.toRealPath();
        } catch (IOException _) {
            return path;
        }
    }

    static Optional<Long> readLong(Path file) {
        return readText(file)
                .flatMap(text -> {
                    try {
                        return Optional.of(Long.parseLong(text));
                    } catch (NumberFormatException e) {
                        return Optional.empty();
                    }
                });
    }

    /** Lists a directory, sorted by name. The list is empty if the directory cannot be read. */
    static List<Path> list(Path directory) {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (var files = Files.list(directory)) {
            return files.sorted().toList();
        } catch (IOException | UncheckedIOException e) {
            return List.of();
        }
    }

    static String fileName(Path file) {
        return String.valueOf(file.getFileName());
    }
}
