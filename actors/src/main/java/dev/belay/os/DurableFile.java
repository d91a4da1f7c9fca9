package dev.belay.os;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;

/** Replaces small files atomically. The new content is durable when a call returns. */
public final class DurableFile {
    private DurableFile() {}

    public static void write(Path path, String text) throws IOException {
        write(path, text.getBytes(StandardCharsets.UTF_8));
    }

    public static void write(Path path, byte[] content, FileAttribute<?>... attributes)
            throws IOException {
        var directory = path.toAbsolutePath().resolveSibling("");
        var tempFile = path.resolveSibling(path.getFileName() + ".new");
        Files.createDirectories(directory);
        // A leftover temporary file would keep its old permissions.
        Files.deleteIfExists(tempFile);
        Files.write(Files.createFile(tempFile, attributes), content);
        force(tempFile);
        Files.move(tempFile, path, StandardCopyOption.ATOMIC_MOVE);
        // The rename must also survive a power failure.
        force(directory);
    }

    /**
     * Writes a file that is never readable by anyone but its owner, even while it is being written.
     */
    public static void writeSecret(Path path, byte[] content) throws IOException {
        write(
                path,
                content,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }

    /** Flushes a file, or the entries of a directory, to stable storage. */
    public static void force(Path path) throws IOException {
        force(path, StandardOpenOption.READ);
    }

    public static void force(Path path, StandardOpenOption mode) throws IOException {
        try (var channel = FileChannel.open(path, mode)) {
            channel.force(true);
        }
    }
}
