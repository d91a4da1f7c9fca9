package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;

/** The time to the first mirror of a dense disk, and of one that alternates data and holes. */
record FirstMirror(double denseSeconds, double holesSeconds) {
    private static final int HOLES = 200_000;
    private static final int BLOCK = 4096;
    private static final long BYTES = 2L * HOLES * BLOCK;

    /** A single large flush would make the lab's disk look hung. */
    private static final long FLUSH_BYTES = 16 << 20;

    static FirstMirror measure(LabOptions.Progress progress) throws IOException {
        progress.say("starting a lab");
        try (var lab = Lab.up(Stage.options())) {
            progress.say("mirroring a dense disk");
            double dense = seconds(lab, "dense", BLOCK);
            progress.say("mirroring a disk with %d holes".formatted(HOLES));
            return new FirstMirror(dense, seconds(lab, "holes", 2 * BLOCK));
        }
    }

    private static double seconds(Lab lab, String vm, int stride) throws IOException {
        var vms = new IdleVms(lab);
        var primary = lab.servers().getFirst();
        var mirror = lab.servers().getLast();
        lab.post("/api/v1/servers/%s/maintenance".formatted(mirror));
        vms.create(vm, Math.ceilDiv(BYTES, 1 << 20));
        vms.awaitAloneOn(primary, 1);
        fill(vms.disk(primary, vm), stride);

        long began = System.nanoTime();
        lab.post("/api/v1/servers/%s/activate".formatted(mirror));
        vms.awaitProtected(1);
        double seconds = (System.nanoTime() - began) / 1e9;

        if (Files.mismatch(vms.disk(primary, vm), vms.disk(mirror, vm)) >= 0) {
            throw new LabException("the mirror of %s differs".formatted(vm));
        }
        lab.delete("/api/v1/vms/%s?force=true".formatted(vm));
        PairStage.await("the VM to be deleted", () -> lab.get("/api/v1/vms/" + vm).isEmpty());
        return seconds;
    }

    /** Writes the file directly, because a copy from an image would fill the holes. */
    private static void fill(Path disk, int stride) throws IOException {
        var block = new byte[BLOCK];
        new Random(1).nextBytes(block);
        try (var file = FileChannel.open(disk, StandardOpenOption.WRITE)) {
            for (long at = 0; at < BYTES; at += stride) {
                file.write(ByteBuffer.wrap(block), at);
                if (at % FLUSH_BYTES == 0) {
                    file.force(false);
                }
            }
            file.force(true);
        }
    }

    String table() {
        return Columns.text(
                1,
                List.of("FIRST MIRROR", "DENSE, S", HOLES + " HOLES, S", "RATIO"),
                List.of(
                        List.of(
                                "1.6 GB",
                                Columns.number(denseSeconds),
                                Columns.number(holesSeconds),
                                Columns.number(holesSeconds / denseSeconds))));
    }
}
