package dev.belay.bench;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Measures how soon a guest regains its speed when its second server's disk becomes slow. */
final class SlowPeerBenchmark {
    private static final double TARGET_MILLIS = 15_000;
    private static final double TARGET_SPEED = 0.9;
    private static final Duration WINDOW = Duration.ofSeconds(2);

    private SlowPeerBenchmark() {}

    static List<Metric> measure(String level, Benchmark.Plan plan) {
        var times = new ArrayList<Double>();
        var longestWrites = new ArrayList<Double>();
        try (var testbed = LockstepTestbed.start(level, plan.progress())) {
            double unmirroredSpeed = measureUnmirroredSpeed(testbed.lab());
            for (int run = 1; run <= plan.runs(); run++) {
                LockstepTestbed.await(
                        "the VM to be protected",
                        () -> testbed.vmJson().path("protection").asString().equals("PROTECTED"));
                try (var writer = new DiskWriteClient(testbed.guestAddress())) {
                    var peer = testbed.vmJson().path("secondary").asString();
                    testbed.lab().injectFault(peer, ComponentFault.DISK_SLOW);
                    var start = TimeMark.now();
                    LockstepTestbed.await(
                            "the guest to regain its speed",
                            () -> writesPerSecond(writer) >= TARGET_SPEED * unmirroredSpeed);
                    times.add((double) start.elapsed().toMillis());
                    longestWrites.add(writer.maxLatencyMillis());
                }
                plan.progress()
                        .report(
                                "run %d of %d: %.0f ms; unmirrored: %.1f writes/s"
                                        .formatted(
                                                run,
                                                plan.runs(),
                                                times.getLast(),
                                                unmirroredSpeed));
                testbed.lab().repairAll();
            }
        }
        return List.of(
                Metric.of(
                        level + ": slow peer disk -> 0.9 of unmirrored speed",
                        "ms",
                        times,
                        TARGET_MILLIS),
                Metric.of("... longest write", "ms", longestWrites));
    }

    private static double measureUnmirroredSpeed(Lab lab) {
        var vm =
                TestVm.of("plain")
                        .withDisk(TestVm.Disk.EPHEMERAL)
                        .withBootTimeout(LockstepTestbed.TIMEOUT);
        try (var writer = new DiskWriteClient(lab.createVm(vm).address())) {
            // The first writes are slower, because the guest has just booted.
            RestartTestbed.sleep(WINDOW);
            return writesPerSecond(writer);
        } finally {
            lab.delete("/api/v1/vms/plain?force=true");
        }
    }

    private static double writesPerSecond(DiskWriteClient writer) {
        long before = writer.acknowledgedCount();
        var start = TimeMark.now();
        RestartTestbed.sleep(WINDOW);
        return (writer.acknowledgedCount() - before) * 1e9 / start.elapsed().toNanos();
    }
}
