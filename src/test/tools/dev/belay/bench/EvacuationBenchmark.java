package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Puts a server into maintenance mode, which live-migrates its VM to another server, and measures
 * the pause that the VM's client sees.
 */
final class EvacuationBenchmark {
    private EvacuationBenchmark() {}

    static List<Metric> measure(Benchmark.Plan plan) {
        return Stream.of(TestVm.Disk.SHARED, TestVm.Disk.MIRRORED)
                .flatMap(disk -> measure(disk, plan).stream())
                .toList();
    }

    private static List<Metric> measure(TestVm.Disk disk, Benchmark.Plan plan) {
        var evacuationTimesMillis = new ArrayList<Double>();
        var longestWaitsMillis = new ArrayList<Double>();
        long wrongReplies;
        try (var testbed = LockstepTestbed.start("RESTART", disk, plan.progress());
                var client = new SteadyClient(testbed.guestAddress())) {
            for (int run = 1; run <= plan.runs(); run++) {
                LockstepTestbed.await(
                        "the VM to be protected",
                        () -> testbed.vmJson().path("protection").asString().equals("PROTECTED"));
                var server = testbed.primaryServer();
                client.resetLongestWait();
                var startNanos = System.nanoTime();
                testbed.lab().post("/api/v1/servers/" + server + "/maintenance");
                LockstepTestbed.await(
                        server + " to be evacuated",
                        () ->
                                testbed.lab()
                                        .get("/api/v1/servers/" + server)
                                        .orElseThrow()
                                        .path("maintenance")
                                        .path("empty")
                                        .asBoolean());
                evacuationTimesMillis.add((System.nanoTime() - startNanos) / 1e6);
                longestWaitsMillis.add(client.awaitMoreReplies().longestWait().toNanos() / 1e6);
                testbed.lab().post("/api/v1/servers/" + server + "/activate");
                plan.progress()
                        .report(
                                "run %d of %d: %s evacuated after %.0f ms, longest wait %.0f ms"
                                        .formatted(
                                                run,
                                                plan.runs(),
                                                server,
                                                evacuationTimesMillis.getLast(),
                                                longestWaitsMillis.getLast()));
            }
            var stats = client.stats();
            if (stats.failure().isPresent()) {
                throw new LabException("the client lost its connection: " + stats);
            }
            wrongReplies = stats.wrongReplyCount();
        }
        var description = "maintenance, disk " + disk.name().toLowerCase(Locale.ROOT);
        return List.of(
                Metric.of(description + " -> the server is empty", "ms", evacuationTimesMillis),
                Metric.of("... longest wait on a connection held open", "ms", longestWaitsMillis),
                Metric.of(
                        "... replies wrong, lost or twice",
                        "replies",
                        List.of((double) wrongReplies),
                        0));
    }
}
