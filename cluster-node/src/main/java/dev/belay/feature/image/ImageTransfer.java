package dev.belay.feature.image;

import dev.belay.http.ProblemException;
import dev.belay.os.Directories;
import dev.belay.os.NativeDigest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HexFormat;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Streams an uploaded or downloaded image into a temporary file. File operations block the calling
 * thread.
 */
public final class ImageTransfer {
    private static final Logger LOG = LoggerFactory.getLogger(ImageTransfer.class);
    static final Duration READ_TIMEOUT = Duration.ofSeconds(55);
    private static final int BUFFER_BYTES = 1 << 18;
    private static final long MIB = 1 << 20;

    /** The disk space that must stay free, because VMs write to the same file system. */
    private static final long MIN_FREE_BYTES = 1024 * MIB;

    private final Path root;
    private final ToLongFunction<Path> freeBytesLookup;
    private final Semaphore transferSlots = new Semaphore(4);
    private boolean leftoversDeleted;

    public ImageTransfer(Path root, ToLongFunction<Path> freeBytesLookup) {
        this.root = root;
        this.freeBytesLookup = freeBytesLookup;
    }

    /** Deletes the files that an earlier process left behind. Only the first call has an effect. */
    synchronized void deleteLeftovers() {
        if (!leftoversDeleted) {
            leftoversDeleted = true;
            delete(root);
        }
    }

    /**
     * Takes a transfer slot and returns a path for the temporary file. Each file gets its own
     * directory, because a VMDK image can refer to files next to it. In a shared directory, one
     * upload could read another.
     */
    Path reserveTemporaryFile(String name) {
        if (!transferSlots.tryAcquire()) {
            throw ProblemException.conflict(
                    "This server is already receiving 4 images. Nothing was changed.",
                    "Try again when one has finished.");
        }
        return root.resolve(UUID.randomUUID().toString()).resolve(name);
    }

    void deleteAndReleaseSlot(Path file) {
        delete(file.resolveSibling(""));
        transferSlots.release();
    }

    private static void delete(Path directory) {
        try {
            if (Files.exists(directory)) {
                Directories.delete(directory);
            }
        } catch (IOException e) {
            LOG.warn("Cannot remove {}", directory, e);
        }
    }

    /**
     * Copies the stream to the file, and verifies its length and checksum.
     *
     * @param length negative if unknown
     */
    void receive(
            InputStream in,
            long length,
            Path file,
            ExpectedChecksum expectedChecksum,
            LongConsumer onBytesReceived)
            throws IOException {
        deleteLeftovers();
        Files.createDirectories(
                file.resolveSibling(""),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        // The file system must hold both this file and the image that is later created from it.
        requireFreeSpace(2 * Math.clamp(length, 0, Long.MAX_VALUE / 4));
        long received = 0;
        var digest = NativeDigest.of("SHA-256");
        var buffer = new byte[BUFFER_BYTES];
        try (var out =
                FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            var stream = Channels.newOutputStream(out);
            for (int n = in.readNBytes(buffer, 0, BUFFER_BYTES);
                    n > 0;
                    n = in.readNBytes(buffer, 0, BUFFER_BYTES)) {
                stream.write(buffer, 0, n);
                digest.update(buffer, 0, n);
                received += n;
                if (received % (64 * MIB) == 0) {
                    // Flush regularly, because gigabytes of dirty pages would stall the disk writes
                    // of VMs.
                    out.force(false);
                    requireFreeSpace(0);
                }
                onBytesReceived.accept(received);
            }
        }
        if (length >= 0 && received != length) {
            throw new IOException(
                    "the transfer ended after %d of %d bytes".formatted(received, length));
        }
        expectedChecksum.verify(HexFormat.of().formatHex(digest.digest()));
    }

    private void requireFreeSpace(long bytes) throws IOException {
        long freeBytes = freeBytesLookup.applyAsLong(root);
        if (freeBytes - MIN_FREE_BYTES < bytes) {
            throw new IOException(
                    "it needs %d MiB in %s, including a reserve, but only %d MiB are free"
                            .formatted((bytes + MIN_FREE_BYTES) / MIB, root, freeBytes / MIB));
        }
    }
}
