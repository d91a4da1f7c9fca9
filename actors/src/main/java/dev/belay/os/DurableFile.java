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

/** A small file that is replaced atomically, and is on the disk when the call returns. */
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
        // A leftover would keep its own permissions.
        Files.deleteIfExists(tempFile);
        Files.write(Files.createFile(tempFile, attributes), content);
        force(tempFile);
        Files.move(tempFile, path, StandardCopyOption.ATOMIC_MOVE);
        // The new name, too, has to survive a power cut.
        force(directory);
    }

    /** Writes a file that only its owner can read, at any moment. */
    public static void writeSecret(Path path, byte[] content) throws IOException {
        write(
                path,
                content,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }

    /** Returns when a file, or the names in a directory, would survive a power cut. */
    public static void force(Path path) throws IOException {
        force(path, StandardOpenOption.READ);
    }

    public static void force(Path path, StandardOpenOption mode) throws IOException {
        try (var channel = FileChannel.open(path, mode)) {
            channel.force(true);
        }
    }
}
