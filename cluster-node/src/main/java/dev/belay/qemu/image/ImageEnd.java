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
public final class ImageEnd {
    static final long MIB = 1024 * 1024;

    /** A server that is asked whether it can run a VM has three seconds for all of the answer. */
    private static final Duration CHECK = Duration.ofMillis(1_500);

    /** The exit statuses of {@code qemu-img check} for an image that lacks nothing. */
    private static final Set<Integer> WHOLE = Set.of(0, 3);

    private static final Set<String> FORMATS = Set.of("raw", "qcow2");
    private static final int HEADER = 104;
    private static final int LEAST_CLUSTER_BITS = 9;
    private static final int MOST_CLUSTER_BITS = 21;

    /** QEMU opens none with a larger table. */
    private static final int LARGEST_TABLE = 8 * 1024 * 1024;

    private final QemuSettings settings;

    public ImageEnd(QemuSettings settings) {
        this.settings = settings;
    }

    /**
     * Tells what is wrong with the end of an image, in words that follow its name; empty: nothing.
     *
     * @param format others than raw and qcow2 are not looked into
     */
    Optional<String> trouble(Path image, String format) {
        // A large image is not checked in time. It is checked again before it is used.
        return trouble(
                image,
                format,
                command -> {
                    var result = command.run(CHECK);
                    return result.status() < 0 || isWhole(result);
                });
    }

    private Optional<String> trouble(Path image, String format, Predicate<QemuImgCommand> passes) {
        try {
            if (!Files.isRegularFile(image) || !FORMATS.contains(format)) {
                return Optional.empty();
            }
            long length = Files.size(image);
            long least = least(image, format);
            return least <= length || (format.equals("qcow2") && passes.test(checkCommand(image)))
                    ? Optional.empty()
                    : Optional.of(
                            "is truncated: its size is %s but should be at least %s. Download or copy it again, or wait if the transfer is still in progress."
                                    .formatted(
                                            size(length, least - length),
                                            size(least, least - length)));
        } catch (IOException e) {
            return Optional.of("cannot be read: " + e);
        }
    }

    /** Like {@link #trouble}, but takes as long as the image needs. */
    Optional<String> troubleWithoutLimit(Path image, String format) {
        return trouble(image, format, command -> isWhole(command.tool().run()));
    }

    /** Keeps a guest that never ran from beginning with half a disk. */
    public void refuseCutOff(DiskSpec disk) {
        disk.path()
                .flatMap(image -> troubleWithoutLimit(Path.of(image), disk.format()))
                .ifPresent(why -> {
                    throw new HypervisorException(
                            "The image for disk '%s' (%s) %s"
                                    .formatted(
                                            disk.name(), Tool.word(disk.path().orElseThrow()), why),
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

    private static boolean isWhole(Tool.Result said) {
        return WHOLE.contains(said.status()) || QemuImgCommand.isLocked(said);
    }

    private static String size(long bytes, long difference) {
        return difference < MIB ? bytes + " bytes" : bytes / MIB + " MiB";
    }

    private static long least(Path image, String format) throws IOException {
        try (var file = FileChannel.open(image)) {
            return format.equals("raw") ? RawContent.end(file) : leastOfQcow2(file);
        }
    }

    /** The beginning of the last cluster that is in use, as the image counts them itself. */
    private static long leastOfQcow2(FileChannel file) throws IOException {
        var header = read(file, 0, HEADER);
        if (header.limit() < HEADER) {
            return HEADER;
        }
        int clusterBits = header.getInt(20);
        if (clusterBits < LEAST_CLUSTER_BITS || clusterBits > MOST_CLUSTER_BITS) {
            return 0; // QEMU opens no such image, and says why.
        }
        long cluster = 1L << clusterBits;
        int version = header.getInt(4);
        int bits = 1 << (version < 3 ? 4 : header.getInt(96) & 7);
        long at = header.getLong(48);
        long length = Math.min(LARGEST_TABLE, header.getInt(56) * cluster);
        var table = read(file, at, (int) length);
        if (table.limit() < length) {
            return at + length;
        }
        for (int k = table.limit() / Long.BYTES - 1; k >= 0; k--) {
            long block = table.getLong(k * Long.BYTES);
            if (block <= 0) {
                continue;
            }
            var counts = read(file, block, (int) cluster);
            if (counts.limit() < cluster) {
                return block + cluster;
            }
            int last = counts.limit() - 1;
            while (last >= 0 && counts.get(last) == 0) {
                last--;
            }
            if (last >= 0) {
                long used = (k * cluster + last) * Byte.SIZE / bits;
                return used * cluster + 1;
            }
        }
        return 0;
    }

    /** Reads as many of these bytes as there are. */
    static ByteBuffer read(FileChannel file, long at, int length) throws IOException {
        var bytes = ByteBuffer.allocate(Math.max(0, length)).order(ByteOrder.BIG_ENDIAN);
        while (bytes.hasRemaining() && file.read(bytes, at + bytes.position()) > 0) {
            // Goes on where the last read ended.
        }
        return bytes.flip();
    }
}
