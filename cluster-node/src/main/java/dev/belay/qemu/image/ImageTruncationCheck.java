package dev.belay.qemu.image;

import dev.belay.model.spec.DiskSpec;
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
 * Detects a disk image that is truncated or still being copied. QEMU would silently read zeros in
 * place of the missing bytes.
 *
 * <p>The expected length is derived from the image's metadata tables. Only their last entries are
 * read, so this is fast even for a large image. All methods block.
 */
public final class ImageTruncationCheck {
    static final long MIB = 1024 * 1024;

    /**
     * The timeout is short, because a server has only three seconds to report whether it can run a
     * VM.
     */
    private static final Duration QUICK_CHECK_TIMEOUT = Duration.ofMillis(1_500);

    /**
     * The exit statuses of {@code qemu-img check} if no data is missing: 0 (consistent) and 3 (only
     * leaked clusters).
     */
    private static final Set<Integer> PASSING_EXIT_STATUSES = Set.of(0, 3);

    private static final Set<String> CHECKED_FORMATS = Set.of("raw", "qcow2");
    private static final int QCOW2_HEADER_BYTES = 104;
    private static final int MIN_CLUSTER_BITS = 9;
    private static final int MAX_CLUSTER_BITS = 21;

    /** QEMU does not open an image with a larger table. */
    private static final int MAX_REFCOUNT_TABLE_BYTES = 8 * 1024 * 1024;

    private final QemuSettings settings;

    public ImageTruncationCheck(QemuSettings settings) {
        this.settings = settings;
    }

    /**
     * Describes why the image is truncated or unreadable, or returns empty if no problem was found.
     * The caller must prepend the image's name to form a sentence.
     *
     * @param format the image's format; only raw and qcow2 images are checked
     */
    Optional<String> findProblem(Path image, String format) {
        return findProblem(image, image.toString(), format);
    }

    Optional<String> findProblem(Path image, String qemuName, String format) {
        // A timeout counts as a pass. The check is repeated without this timeout before an image is
        // imported or copied to a disk.
        return findProblem(
                image,
                qemuName,
                format,
                command -> {
                    var result = command.run(QUICK_CHECK_TIMEOUT);
                    return result.status() < 0 || hasPassed(result);
                });
    }

    private Optional<String> findProblem(
            Path image, String qemuName, String format, Predicate<QemuImgCommand> passesFullCheck) {
        try {
            if (!Files.isRegularFile(image) || !CHECKED_FORMATS.contains(format)) {
                return Optional.empty();
            }
            long length = Files.size(image);
            long minLength = minLength(image, format);
            return minLength <= length
                            || (format.equals("qcow2")
                                    && passesFullCheck.test(fullCheckCommand(qemuName)))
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

    Optional<String> findProblemWithoutTimeout(Path image, String format) {
        return findProblemWithoutTimeout(image, image.toString(), format);
    }

    private Optional<String> findProblemWithoutTimeout(Path image, String qemuName, String format) {
        return findProblem(image, qemuName, format, command -> hasPassed(command.toTool().run()));
    }

    /**
     * Throws if the disk's image is truncated, so that a new guest never starts with a partial
     * disk.
     */
    public void requireNotTruncated(DiskSpec disk) {
        disk.path()
                .flatMap(image -> {
                    try (var source = SourceImage.open(disk, image)) {
                        return findProblemWithoutTimeout(
                                source.file(), source.qemuName(), disk.format());
                    }
                })
                .ifPresent(reason -> {
                    throw new HypervisorException(
                            "The image for disk '%s' (%s) %s"
                                    .formatted(
                                            disk.name(),
                                            Tool.shellQuote(disk.path().orElseThrow()),
                                            reason),
                            true);
                });
    }

    /**
     * Returns a command that reads all of the image's tables to confirm a suspected truncation. The
     * qcow2 refcounts alone can cause a false alarm: a crash may have leaked clusters, or the image
     * may be in use and still growing.
     */
    private QemuImgCommand fullCheckCommand(String qemuName) {
        return QemuImgCommand.of(settings, "check", "-q", "-f", "qcow2", qemuName);
    }

    private static boolean hasPassed(Tool.Result result) {
        return PASSING_EXIT_STATUSES.contains(result.status())
                || QemuImgCommand.isLockFailure(result);
    }

    private static String formatSize(long bytes, long missingBytes) {
        return missingBytes < MIB ? bytes + " bytes" : bytes / MIB + " MiB";
    }

    private static long minLength(Path image, String format) throws IOException {
        try (var file = FileChannel.open(image)) {
            return format.equals("raw") ? RawImageInspector.minLength(file) : minQcow2Length(file);
        }
    }

    /**
     * Returns the minimum length of a qcow2 file. The file must extend into the last cluster that
     * has a nonzero refcount.
     */
    private static long minQcow2Length(FileChannel file) throws IOException {
        var header = readUpTo(file, 0, QCOW2_HEADER_BYTES);
        if (header.limit() < QCOW2_HEADER_BYTES) {
            return QCOW2_HEADER_BYTES;
        }
        int clusterBits = header.getInt(20);
        if (clusterBits < MIN_CLUSTER_BITS || clusterBits > MAX_CLUSTER_BITS) {
            return 0; // QEMU rejects such an image with its own error message.
        }
        long clusterBytes = 1L << clusterBits;
        int version = header.getInt(4);
        int refcountBits = 1 << (version < 3 ? 4 : header.getInt(96) & 7);
        long tableOffset = header.getLong(48);
        long tableBytes = Math.min(MAX_REFCOUNT_TABLE_BYTES, header.getInt(56) * clusterBytes);
        var table = readUpTo(file, tableOffset, (int) tableBytes);
        if (table.limit() < tableBytes) {
            return tableOffset + tableBytes;
        }
        for (int i = table.limit() / Long.BYTES - 1; i >= 0; i--) {
            long blockOffset = table.getLong(i * Long.BYTES);
            if (blockOffset <= 0) {
                continue;
            }
            var refcounts = readUpTo(file, blockOffset, (int) clusterBytes);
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

    static ByteBuffer readUpTo(FileChannel file, long offset, int length) throws IOException {
        var bytes = ByteBuffer.allocate(Math.max(0, length)).order(ByteOrder.BIG_ENDIAN);
        while (bytes.hasRemaining() && file.read(bytes, offset + bytes.position()) > 0) {
            // Continue until the buffer is full or the file ends.
        }
        return bytes.flip();
    }
}
