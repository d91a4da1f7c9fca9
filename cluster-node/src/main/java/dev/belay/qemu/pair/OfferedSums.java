package dev.belay.qemu.pair;

import dev.belay.os.Waiting;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a primary what the old copies of its disks on this server hold, so that it copies only what
 * differs. Best effort: who is told nothing copies all.
 */
public final class OfferedSums {
    private static final Logger log = LoggerFactory.getLogger(OfferedSums.class);
    private static final long LOOK_MILLIS = 50;

    /** A disk's copy, and where its primary asks for it. */
    private record Offered(Path leg, Path path, SumsFile file) {}

    private OfferedSums() {}

    /**
     * Before a primary knows of this secondary.
     *
     * @param server which shows it the disks
     */
    public static void offer(QemuSettings settings, Replica replica, PairQmp server) {
        var offered = new ArrayList<Offered>();
        try {
            var spec = replica.manifest().spec();
            var disks = new DiskFiles(settings);
            boolean isNew = true;
            for (var k : spec.mirroredDisks()) {
                var disk = spec.disks().get(k);
                var leg = disks.file(spec.name(), disk, replica.right().epoch());
                isNew &= LegSums.isEmpty(leg);
                var path = replica.files().sums(k);
                offered.add(new Offered(leg, path, SumsFile.create(path, Files.size(leg))));
            }
            if (isNew) {
                close(offered);
                end(replica);
                return;
            }
            for (var k : spec.mirroredDisks()) {
                show(server, k, replica.files().sums(k));
            }
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} cannot provide disk checksums and will get a full sync",
                    replica.right(),
                    e);
            close(offered);
            return;
        }
        Thread.ofPlatform()
                .daemon()
                .name("sums-" + replica.right().vm())
                .start(() -> answer(offered));
    }

    private static void show(PairQmp server, int k, Path path) {
        var name = PairCommand.sums(k);
        server.run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "file")
                        .put("node-name", name)
                        .put("filename", path.toString())
                        .put("locking", "off"));
        server.run(
                "block-export-add",
                QmpClient.arguments()
                        .put("type", "nbd")
                        .put("id", name)
                        .put("node-name", name)
                        .put("name", name)
                        .put("writable", true));
    }

    private static void answer(List<Offered> offered) {
        var answered = new long[offered.size()];
        try {
            while (offered.stream().allMatch(one -> Files.exists(one.path))
                    && Waiting.millis(LOOK_MILLIS)) {
                for (int k = 0; k < answered.length; k++) {
                    long question = offered.get(k).file.question();
                    if (question != answered[k]) {
                        answer(offered.get(k), question);
                        answered[k] = question;
                    }
                }
            }
        } catch (IOException e) {
            log.info("Stopped providing checksums for {}", offered.getFirst().leg, e);
        } finally {
            close(offered);
        }
    }

    private static void answer(Offered one, long question) throws IOException {
        long size = Files.size(one.leg);
        one.file.reading(size, 0, 0);
        one.file.answer(
                question,
                LegSums.of(
                        one.leg,
                        question,
                        (done, total) -> {
                            if (!Files.exists(one.path)) {
                                throw new IOException("the checksums are no longer needed");
                            }
                            one.file.reading(size, done, total);
                        }));
    }

    private static void close(List<Offered> offered) {
        for (var one : offered) {
            try {
                one.file.close();
            } catch (IOException e) {
                log.debug("Could not close {}", one.path, e);
            }
        }
    }

    /** The disks are whole, or nobody will ask. */
    static void end(Replica replica) {
        for (var k : replica.manifest().spec().mirroredDisks()) {
            var path = replica.files().sums(k);
            if (Files.exists(path)) {
                // Whoever shows it keeps it open, and its bytes are memory.
                try (var file = FileChannel.open(path, StandardOpenOption.WRITE)) {
                    file.truncate(0);
                    Files.deleteIfExists(path);
                } catch (IOException e) {
                    log.debug("Could not remove {}", path, e);
                }
            }
        }
    }
}
