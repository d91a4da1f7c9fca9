package dev.belay.qemu.backup;

import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.image.QemuImgCommand;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.LongConsumer;

/** Writes the compressed images of a backup with qemu-img. Blocks. */
final class BackupImages {
    /** Up to here, qcow2's tables can address 4 KiB clusters. */
    private static final long SMALL_CLUSTERS_UP_TO = 4L << 40;

    private static final String ZSTD = "compression_type=zstd";

    private final QemuSettings settings;
    private final Runnable check;

    /** Calls {@code check} several times a second, which throws to cancel the work. */
    BackupImages(QemuSettings settings, Runnable check) {
        this.settings = settings;
        this.check = check;
    }

    DataMap map(RawDisk disk) throws IOException {
        return map(disk.name(), "raw");
    }

    private DataMap map(String image, String format) throws IOException {
        var map = new DataMap();
        var command = command("map", "-U", "--output=json", "-f", format, image);
        run(command.readingExtents(map::add), _ -> {});
        return map;
    }

    /** Saves a whole disk, and reports how many of its data bytes are done. */
    void save(RawDisk disk, DataMap data, Path to, LongConsumer progress) throws IOException {
        var convert =
                command("convert", "-p", "-U", "-c", "-o", ZSTD, "-t", "writeback")
                        .with("-f", "raw", "-O", "qcow2", disk.name(), to.toString());
        run(convert.tool(), status -> progress.accept(status.bytesOf(data.dataBytes())));
    }

    /**
     * Saves only what differs from an earlier image. It compares, because dirty bitmaps do not
     * survive a failover.
     *
     * @param base relative to the new file
     * @return whether anything differs
     */
    boolean saveChanges(RawDisk disk, DataMap data, Path base, Path to, LongConsumer progress)
            throws IOException {
        var earlier = map(to.resolveSibling(base).toString(), "qcow2");
        var chunks = data.union(earlier);
        long compared =
                Math.clamp((long) chunks.cardinality() << DataMap.CHUNK_BITS, 1, data.size());
        var ranges = Path.of(to + ".ranges.qcow2");
        try {
            var source = RangeImage.write(ranges, disk, data.size(), chunks, base);
            // Guests write 4 KiB blocks; larger clusters would save their neighbors, too.
            var options = ZSTD + (data.size() <= SMALL_CLUSTERS_UP_TO ? ",cluster_size=4096" : "");
            var create =
                    command("create", "-q", "-u", "-f", "qcow2", "-o", options, "-F", "qcow2")
                            .with("-b", source, to.toString(), Long.toString(data.size()));
            run(create.tool(), _ -> {});
            long empty = Files.size(to);
            run(
                    command("rebase", "-p", "-c", "-t", "writeback", "-f", "qcow2", "-F", "qcow2")
                            .with("-b", base.toString(), to.toString())
                            .tool(),
                    status -> {
                        // rebase counts only what it compares, but as a part of the whole disk.
                        double done = Math.min(1, (double) status.bytesOf(data.size()) / compared);
                        progress.accept((long) (done * data.dataBytes()));
                    });
            return Files.size(to) > empty || earlier.size() != data.size();
        } finally {
            Files.deleteIfExists(ranges);
        }
    }

    private QemuImgCommand command(String... arguments) {
        return QemuImgCommand.of(settings, arguments).nice("-n", "10");
    }

    private void run(Tool tool, Tool.Listener listener) throws IOException {
        var result =
                tool.run(status -> {
                    check.run();
                    listener.running(status);
                });
        if (!result.ok()) {
            // Each request in flight repeats the first error.
            throw new HypervisorException(
                    "The disk could not be saved: "
                            + result.output()
                                    .strip()
                                    .lines()
                                    .findFirst()
                                    .orElseGet(result::complaint),
                    true);
        }
    }
}
