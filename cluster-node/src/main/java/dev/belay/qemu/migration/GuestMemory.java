package dev.belay.qemu.migration;

import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.OptionalLong;

/** Measures how much memory a running guest uses, and how fast it writes it. */
public record GuestMemory(Replica replica, PairQmp qmp) {
    /** Short, because a page that is written twice meanwhile counts once. */
    public static final Duration SAMPLE_TIME = Duration.ofMillis(500);

    /** Each is hashed twice. A large guest gets fewer per GiB. */
    private static final int SAMPLED_PAGES = 16_384;

    private static final int MIN_PAGES_PER_GIB = 128;

    /** Returns an upper bound, because a copy skips pages that hold only zeros. */
    public long usedBytes() {
        long total = replica.spec().memoryMiB() * QemuImg.MIB;
        var status =
                Path.of(
                        "/proc",
                        Long.toString(replica.manifest().qemu().orElseThrow().program().pid()),
                        "status");
        try (var lines = Files.lines(status)) {
            long usedKiB =
                    lines.filter(line ->
                                    line.startsWith("RssAnon:")
                                            || line.startsWith("RssShmem:")
                                            || line.startsWith("VmSwap:"))
                            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                            .sum();
            return usedKiB == 0 ? total : Math.min(total, usedKiB << 10);
        } catch (IOException | UncheckedIOException _) {
            return total;
        }
    }

    /** QEMU refuses this while an earlier measurement runs, whose result then does as well. */
    public void beginMeasuring() {
        int pagesPerGib =
                Math.max(
                        MIN_PAGES_PER_GIB,
                        SAMPLED_PAGES / Math.ceilDiv(replica.spec().memoryMiB(), 1024));
        qmp.tryRun(
                "calc-dirty-rate",
                QmpClient.arguments()
                        .put("calc-time", SAMPLE_TIME.toMillis())
                        .put("calc-time-unit", "millisecond")
                        .put("sample-pages", pagesPerGib),
                PairQmp.DEFAULT_TIMEOUT);
    }

    /**
     * Returns the bytes per second, once they are measured. QEMU does not sample a guest with less
     * than 128 MiB, and reports 0.
     */
    public OptionalLong writeRate() {
        var reply = qmp.run("query-dirty-rate");
        return reply.path("status").asString("").equals("measuring")
                ? OptionalLong.empty()
                : OptionalLong.of(Math.max(0, reply.path("dirty-rate").asLong(0)) * QemuImg.MIB);
    }
}
