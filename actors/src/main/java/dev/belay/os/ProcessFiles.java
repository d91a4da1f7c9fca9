package dev.belay.os;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Objects;

/** The files that a process has open. All methods block while their storage hangs. */
public final class ProcessFiles {
    private final List<Path> descriptors;

    private ProcessFiles(List<Path> descriptors) {
        this.descriptors = descriptors;
    }

    public static ProcessFiles of(long pid) throws IOException {
        try (var descriptors = Files.list(Path.of("/proc", Long.toString(pid), "fd"))) {
            return new ProcessFiles(descriptors.toList());
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /** Returns whether the path leads to one of the open files. */
    public boolean contains(Path file) throws IOException {
        var key = keyOf(file);
        return descriptors.stream().anyMatch(descriptor -> hasKey(descriptor, key));
    }

    /**
     * Returns whether the process has a file of this name open, but not the one at this path. That
     * is so after its file system was detached and mounted again.
     */
    public boolean hasOnlyNamesakeOf(Path file) throws IOException {
        // The second check covers a descriptor that was reused for the file in between.
        return !contains(file)
                && descriptors.stream().anyMatch(descriptor -> hasNameOf(descriptor, file))
                && !contains(file);
    }

    private static Object keyOf(Path file) throws IOException {
        return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
    }

    private static boolean hasKey(Path descriptor, Object key) {
        try {
            return key.equals(keyOf(descriptor));
        } catch (IOException _) {
            // The descriptor was closed in the meantime, or its file system has failed.
            return false;
        }
    }

    private static boolean hasNameOf(Path descriptor, Path file) {
        try {
            return Objects.equals(
                    Files.readSymbolicLink(descriptor).getFileName(), file.getFileName());
        } catch (IOException _) {
            return false;
        }
    }
}
