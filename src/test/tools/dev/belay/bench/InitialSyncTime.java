package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.model.WireName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;

/**
 * Measures how long it takes to copy a disk to a new mirror server. The benchmark compares a fully
 * allocated disk with a sparse disk in which data blocks and holes alternate.
 */
record InitialSyncTime(double denseSeconds, @WireName("holesSeconds") double sparseSeconds) {
    private static final int HOLE_COUNT = 200_000;
    private static final int BLOCK_BYTES = 4096;
    private static final long DISK_BYTES = 2L * HOLE_COUNT * BLOCK_BYTES;

    /**
     * The VM's disk file is flushed in steps, because Belay would mistake a single long flush for a
     * hung disk.
     */
    private static final long FLUSH_INTERVAL_BYTES = 16 << 20;

    static InitialSyncTime measure(LabOptions.ProgressListener progress) throws IOException {
        progress.report("starting a lab");
        try (var lab = Lab.up(RestartTestbed.options())) {
            progress.report("mirroring a dense disk");
            double denseSeconds = measureSyncSeconds(lab, "dense", BLOCK_BYTES);
            progress.report("mirroring a disk with %d holes".formatted(HOLE_COUNT));
            return new InitialSyncTime(
                    denseSeconds, measureSyncSeconds(lab, "holes", 2 * BLOCK_BYTES));
        }
    }

    /**
     * Keeps the mirror server in maintenance while the disk is filled, so that the sync starts only
     * afterward.
     */
    private static double measureSyncSeconds(Lab lab, String vm, int strideBytes)
            throws IOException {
        var vms = new IdleVms(lab);
        var primaryServer = lab.servers().getFirst();
        var mirrorServer = lab.servers().getLast();
        lab.post("/api/v1/servers/%s/maintenance".formatted(mirrorServer));
        vms.create(vm, Math.ceilDiv(DISK_BYTES, 1 << 20));
        vms.awaitUnmirroredOn(primaryServer, 1);
        writeBlocks(vms.diskFile(primaryServer, vm), strideBytes);

        long startNanos = System.nanoTime();
        lab.post("/api/v1/servers/%s/activate".formatted(mirrorServer));
        vms.awaitProtected(1);
        double seconds = (System.nanoTime() - startNanos) / 1e9;

        if (Files.mismatch(vms.diskFile(primaryServer, vm), vms.diskFile(mirrorServer, vm)) >= 0) {
            throw new LabException("the two disk copies of %s differ".formatted(vm));
        }
        lab.delete("/api/v1/vms/%s?force=true".formatted(vm));
        LockstepTestbed.await("the VM to be deleted", () -> lab.get("/api/v1/vms/" + vm).isEmpty());
        return seconds;
    }

    /**
     * Writes the VM's disk file directly, because a disk created from an image would have no holes.
     */
    private static void writeBlocks(Path disk, int strideBytes) throws IOException {
        var block = new byte[BLOCK_BYTES];
        new Random(1).nextBytes(block);
        try (var file = FileChannel.open(disk, StandardOpenOption.WRITE)) {
            for (long offset = 0; offset < DISK_BYTES; offset += strideBytes) {
                file.write(ByteBuffer.wrap(block), offset);
                if (offset % FLUSH_INTERVAL_BYTES == 0) {
                    file.force(false);
                }
            }
            file.force(true);
        }
    }

    String formatTable() {
        return ColumnFormatter.formatTable(
                1,
                List.of("FIRST MIRROR", "DENSE, S", HOLE_COUNT + " HOLES, S", "RATIO"),
                List.of(
                        List.of(
                                "1.6 GB",
                                ColumnFormatter.formatNumber(denseSeconds),
                                ColumnFormatter.formatNumber(sparseSeconds),
                                ColumnFormatter.formatNumber(sparseSeconds / denseSeconds))));
    }
}
