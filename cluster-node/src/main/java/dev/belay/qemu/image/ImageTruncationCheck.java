package dev.belay.qemu.image;

import dev.belay.model.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Notices an image that ends too early, because it was cut off or is still being copied. QEMU reads
 * zeros where its bytes should be, and says nothing.
 *
 * <p>An image's own tables say where it ends. Only their ends are read, so that a large image takes
 * no longer than a small one. Blocks.
 */
public final class ImageTruncationCheck {
    static final long MIB = 1024 * 1024;

    /** A server that is asked whether it can run a VM has three seconds for all of the answer. */
    private static final Duration QUICK_CHECK_TIMEOUT = Duration.ofMillis(1_500);

    /** The exit statuses of {@code qemu-img check} for an image that lacks nothing. */
    private static final Set<Integer> COMPLETE_EXIT_STATUSES = Set.of(0, 3);

    private static final Set<String> CHECKED_FORMATS = Set.of("raw", "qcow2");
    private static final int QCOW2_HEADER_BYTES = 104;
    private static final int MIN_CLUSTER_BITS = 9;
    private static final int MAX_CLUSTER_BITS = 21;

    /** QEMU opens none with a larger table. */
    private static final int MAX_REFCOUNT_TABLE_BYTES = 8 * 1024 * 1024;

    private final QemuSettings settings;

    public ImageTruncationCheck(QemuSettings settings) {
        this.settings = settings;
    }

    /**
     * Tells what is wrong with the end of an image, in words that follow its name; empty: nothing.
     *
     * @param format others than raw and qcow2 are not looked into
     */
    Optional<String> findProblem(Path image, String format) {
        // A large image is not checked in time. It is checked again before it is used.
        return findProblem(
                image,
                format,
                command -> {
                    var result = command.run(QUICK_CHECK_TIMEOUT);
                    return result.status() < 0 || isComplete(result);
                });
    }

    private Optional<String> findProblem(Path image, String format, Predicate<QemuImgCommand> passesFullCheck) {
        try {
            if (!Files.isRegularFile(image) || !CHECKED_FORMATS.contains(format)) {
                return Optional.empty();
            }
            long length = Files.size(image);
            long minLength = minLength(image, format);
            return minLength <= length || (format.equals("qcow2") && passesFullCheck.test(checkCommand(image)))
                    ? Optional.empty()
                    : Optional.of(
                            "is truncated: its size is %s but should be at least %s. Download or copy it again, or wait if the transfer is still in progress."
                                    .formatted(
                                            formatSize(length, minLength - length),
                                            formatSize(minLength, minLength - length)));
        } catch (IOException e) {
            return Optional.of("cannot be read: " + e);
        }
    }

    /** Like {@link #findProblem}, but takes as long as the image needs. */
    Optional<String> findProblemWithoutTimeout(Path image, String format) {
        return findProblem(image, format, command -> isComplete(command.toTool().run()));
    }

    /** Keeps a guest that never ran from beginning with half a disk. */
    public void requireComplete(DiskSpec disk) {
        disk.path()
                .flatMap(image -> findProblemWithoutTimeout(Path.of(image), disk.format()))
                .ifPresent(reason -> {
                    throw new HypervisorException(
                            "The image for disk '%s' (%s) %s"
                                    .formatted(
                                            disk.name(), Tool.shellQuote(disk.path().orElseThrow()), reason),
                            true);
                });
    }

    /**
     * Has QEMU look at all tables, as after a crash an image may count bytes that it does not use.
     * One that a guest is writing to has an end that moves.
     */
    private QemuImgCommand checkCommand(Path image) {
        return QemuImgCommand.of(settings, "check", "-q", "-f", "qcow2", image.toString());
    }

    private static boolean isComplete(Tool.Result result) {
        return COMPLETE_EXIT_STATUSES.contains(result.status()) || QemuImgCommand.isLockFailure(result);
    }

    private static String formatSize(long bytes, long missingBytes) {
        return missingBytes < MIB ? bytes + " bytes" : bytes / MIB + " MiB";
    }

    private static long minLength(Path image, String format) throws IOException {
        try (var file = FileChannel.open(image)) {
            return format.equals("raw") ? RawContent.minLength(file) : minQcow2Length(file);
        }
    }

    /** The beginning of the last cluster that is in use, as the image counts them itself. */
    private static long minQcow2Length(FileChannel file) throws IOException {
        var header = read(file, 0, QCOW2_HEADER_BYTES);
        if (header.limit() < QCOW2_HEADER_BYTES) {
            return QCOW2_HEADER_BYTES;
        }
        int clusterBits = header.getInt(20);
        if (clusterBits < MIN_CLUSTER_BITS || clusterBits > MAX_CLUSTER_BITS) {
            return 0; // QEMU opens no such image, and says why.
        }
        long clusterBytes = 1L << clusterBits;
        int version = header.getInt(4);
        int refcountBits = 1 << (version < 3 ? 4 : header.getInt(96) & 7);
        long tableOffset = header.getLong(48);
        long tableBytes = Math.min(MAX_REFCOUNT_TABLE_BYTES, header.getInt(56) * clusterBytes);
        var table = read(file, tableOffset, (int) tableBytes);
        if (table.limit() < tableBytes) {
            return tableOffset + tableBytes;
        }
        for (int i = table.limit() / Long.BYTES - 1; i >= 0; i--) {
            long blockOffset = table.getLong(i * Long.BYTES);
            if (blockOffset <= 0) {
                continue;
            }
            var refcounts = read(file, blockOffset, (int) clusterBytes);
            if (refcounts.limit() < clusterBytes) {
                return blockOffset + clusterBytes;
            }
            int lastNonzero = refcounts.limit() - 1;
            while (lastNonzero >= 0 && refcounts.get(lastNonzero) == 0) {
                lastNonzero--;
            }
            if (lastNonzero >= 0) {
                long lastUsedCluster = (i * clusterBytes + lastNonzero) * Byte.SIZE / refcountBits;
                return lastUsedCluster * clusterBytes + 1;
            }
        }
        return 0;
    }

    /** Reads as many of these bytes as there are. */
    static ByteBuffer read(FileChannel file, long offset, int length) throws IOException {
        var bytes = ByteBuffer.allocate(Math.max(0, length)).order(ByteOrder.BIG_ENDIAN);
        while (bytes.hasRemaining() && file.read(bytes, offset + bytes.position()) > 0) {
            // Goes on where the last read ended.
        }
        return bytes.flip();
    }
}
