package dev.belay.bench;

import dev.belay.bench.LockstepCostReport.Sample;
import dev.belay.lab.LabOptions;
import dev.belay.programs.DebianGuest;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Compares ways to send checkpoints, on bare QEMU with PostgreSQL under pgbench's transactions. */
record CheckpointEncodings(
        int megabitsPerSecond, Duration duration, LabOptions.ProgressListener progress) {
    private static final int CLIENTS = 8;

    List<Metric> measure() throws IOException {
        var metrics = new ArrayList<Metric>();
        for (var encoding : BareColo.Encoding.values()) {
            metrics.addAll(measure(encoding));
        }
        return metrics;
    }

    private List<Metric> measure(BareColo.Encoding encoding) throws IOException {
        var label = "database, " + encoding.name().toLowerCase(Locale.ROOT).replace('_', ' ');
        progress.report("--- " + label);
        var guest =
                new DebianGuest("bare", BareColo.GUEST_ADDRESS, DebianGuest.findImageDirectory());
        try (var link = new LimitedLink(megabitsPerSecond);
                var qemu =
                        new BareColo(
                                DebianGuest.MEMORY_MIB,
                                guest.kernelBoot(),
                                Optional.of(guest.imageDirectory().resolve("disk")))) {
            guest.awaitServices(progress);
            qemu.enterLockstep(link, encoding);
            // Fills the database's buffers, and the cache from which deltas are computed.
            var _ = runTransactions(guest);
            var before = qemu.checkpointTotals();
            long sentBefore = link.sentBytes();
            var sample = runTransactions(guest);
            var checkpoints = qemu.checkpointTotals().minus(before);
            return List.of(
                    Metric.of(label + ": transactions", "/s", sample.repliesPerSecond()),
                    Metric.of(
                            "... checkpoint pause",
                            "ms",
                            List.of(checkpoints.averagePauseMillis())),
                    Metric.of(
                            "... sent per checkpoint",
                            "KB",
                            List.of((link.sentBytes() - sentBefore) / 1e3 / checkpoints.count())));
        }
    }

    private Sample runTransactions(DebianGuest guest) {
        return ConcurrentClients.measure(guest, Workload.DATABASE_TRANSACTION, CLIENTS, duration);
    }
}
