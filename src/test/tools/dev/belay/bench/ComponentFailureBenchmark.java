package dev.belay.bench;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.SteadyClient;
import dev.belay.lab.TestVm;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Measures the delay that a VM's clients see when a server's disk or network uplink fails. The VM
 * has protection level COMPONENT, so it should survive these faults by using the second server,
 * which mirrors its disk. The terse metric names are only keys; {@link MetricLabels} maps them to
 * readable labels.
 */
final class ComponentFailureBenchmark {
    private static final double DISK_ERROR_TARGET_MILLIS = 100;
    private static final double DISK_HANG_TARGET_MILLIS = 1000;
    private static final double UPLINK_TARGET_MILLIS = 300;
    private static final int WRITE_COUNT = 200;

    private enum Scenario {
        PRIMARY_DISK_ERROR(
                "its own disk fails", ComponentFault.DISK_ERROR, true, DISK_ERROR_TARGET_MILLIS),
        PRIMARY_DISK_HANG(
                "its own disk falls silent",
                ComponentFault.DISK_HANG,
                true,
                DISK_HANG_TARGET_MILLIS),
        MIRROR_DISK_ERROR(
                "the disk with its copy fails",
                ComponentFault.DISK_ERROR,
                false,
                DISK_ERROR_TARGET_MILLIS),
        UPLINK_DOWN(
                "its server's uplink loses the carrier",
                ComponentFault.UPLINK_CARRIER,
                true,
                UPLINK_TARGET_MILLIS);

        private final String metricKeyPrefix;
        private final ComponentFault fault;
        private final boolean onPrimary;
        private final double targetMillis;

        Scenario(
                String metricKeyPrefix,
                ComponentFault fault,
                boolean onPrimary,
                double targetMillis) {
            this.metricKeyPrefix = metricKeyPrefix;
            this.fault = fault;
            this.onPrimary = onPrimary;
            this.targetMillis = targetMillis;
        }
    }

    private ComponentFailureBenchmark() {}

    static List<Metric> measure(Benchmark.Plan plan) {
        return Stream.of(Scenario.values())
                .flatMap(scenario -> measure(scenario, plan).stream())
                .toList();
    }

    private static List<Metric> measure(Scenario scenario, Benchmark.Plan plan) {
        var own = measure(scenario, plan, RestartTestbed.options());
        var metrics = new ArrayList<>(own.delays());
        metrics.addAll(own.losses());
        plan.baseline()
                .ifPresent(checkout -> {
                    plan.progress().report("the same with the last release");
                    var options = LastRelease.withNodesFrom(checkout, RestartTestbed.options());
                    metrics.addAll(ratios(own, measure(scenario, plan, options)));
                });
        return metrics;
    }

    private record Result(Metric write, Metric reply, Metric silence, List<Metric> losses) {
        List<Metric> delays() {
            return List.of(write, reply, silence);
        }
    }

    private static List<Metric> ratios(Result own, Result baseline) {
        return List.of(
                ratio("write", own.write(), baseline.write()),
                ratio("reply", own.reply(), baseline.reply()),
                ratio("silence", own.silence(), baseline.silence()));
    }

    private static Metric ratio(String name, Metric own, Metric baseline) {
        return Metric.of(
                "... longest %s, relative to the last release".formatted(name),
                "%",
                List.of(100 * own.median() / baseline.median()));
    }

    private static Result measure(Scenario scenario, Benchmark.Plan plan, LabOptions options) {
        var maxWriteLatencies = new ArrayList<Double>();
        var maxReplyLatencies = new ArrayList<Double>();
        var maxSilences = new ArrayList<Double>();
        long wrongReplies;
        DiskWriteClient.LineCounts diskLineCounts;
        try (var testbed =
                LockstepTestbed.start(
                        options, "COMPONENT", TestVm.Disk.MIRRORED, plan.progress())) {
            var writer = new DiskWriteClient(testbed.guestAddress());
            try (writer;
                    var client = new SteadyClient(testbed.guestAddress());
                    var prober = ConnectionProber.ofClosedPort(testbed.guestAddress())) {
                for (int run = 1; run <= plan.runs(); run++) {
                    testbed.awaitMirror();
                    var server =
                            scenario.onPrimary
                                    ? testbed.primaryServer()
                                    : testbed.vmJson().path("secondary").asString();
                    client.resetLongestWait();
                    writer.resetMaxLatency();
                    long faultTime = System.nanoTime();
                    testbed.lab().injectFault(server, scenario.fault);
                    LockstepTestbed.await(
                            "the VM to stop using the degraded server",
                            () -> hasLeftServer(testbed, server));
                    // The write that the fault has delayed may still be waiting.
                    long acknowledged = writer.acknowledgedCount();
                    LockstepTestbed.await(
                            "further writes",
                            () ->
                                    writer.acknowledgedCount() > acknowledged + 1
                                            || writer.failure().isPresent());
                    requireConnected(client, writer);
                    maxWriteLatencies.add(writer.maxLatencyMillis());
                    maxReplyLatencies.add(client.awaitMoreReplies().longestWait().toNanos() / 1e6);
                    maxSilences.add(prober.longestSilenceMillis(faultTime));
                    plan.progress()
                            .report(
                                    "run %d of %d: %s on %s: slowest write %.0f ms, slowest reply %.0f ms, longest silence %.0f ms"
                                            .formatted(
                                                    run,
                                                    plan.runs(),
                                                    scenario.fault,
                                                    server,
                                                    maxWriteLatencies.getLast(),
                                                    maxReplyLatencies.getLast(),
                                                    maxSilences.getLast()));
                    testbed.lab().repair(server, ComponentFault.Component.values());
                    // Restart the node process, which would otherwise wait for a while before it
                    // trusts the repaired component.
                    testbed.lab().crashNodeProcess(server);
                    testbed.lab().awaitReady(LockstepTestbed.TIMEOUT);
                }
                requireConnected(client, writer);
                wrongReplies = client.stats().wrongReplyCount();
            }
            testbed.restartGuest();
            diskLineCounts = writer.verify();
        }
        return new Result(
                Metric.of(
                        scenario.metricKeyPrefix + " -> longest write",
                        "ms",
                        maxWriteLatencies,
                        scenario.targetMillis),
                Metric.of("... longest wait on a connection held open", "ms", maxReplyLatencies),
                Metric.of("... longest silence of the guest", "ms", maxSilences),
                List.of(
                        Metric.of(
                                "... replies wrong, lost or twice",
                                "replies",
                                List.of((double) wrongReplies),
                                0),
                        Metric.of(
                                "... acknowledged lines lost or there twice, of "
                                        + diskLineCounts.acknowledged(),
                                "lines",
                                List.of(
                                        (double)
                                                (diskLineCounts.lost()
                                                        + diskLineCounts.duplicated())),
                                0)));
    }

    private static void requireConnected(SteadyClient client, DiskWriteClient writer) {
        var stats = client.stats();
        if (stats.failure().isPresent() || writer.failure().isPresent()) {
            throw new LabException("a client lost its connection: " + stats + writer.failure());
        }
    }

    /** Compares the write latency of a mirrored and an unmirrored VM in the same cluster. */
    static List<Metric> measureMirroringOverhead(Benchmark.Plan plan) {
        try (var testbed = LockstepTestbed.start("COMPONENT", plan.progress())) {
            testbed.awaitMirror();
            var mirroredLatencies = measureWriteLatencies(testbed.guestAddress());
            var unmirroredVm =
                    TestVm.of("plain")
                            .withDisk(TestVm.Disk.EPHEMERAL)
                            .withBootTimeout(LockstepTestbed.TIMEOUT);
            var unmirroredLatencies =
                    measureWriteLatencies(testbed.lab().createVm(unmirroredVm).address());
            return List.of(
                    Metric.of("a line written to a mirrored disk", "ms", mirroredLatencies),
                    Metric.of("... to an ephemeral one", "ms", unmirroredLatencies),
                    Metric.of(
                            "... the one : the other",
                            "times",
                            List.of(
                                    Metric.median(mirroredLatencies)
                                            / Metric.median(unmirroredLatencies))));
        }
    }

    private static List<Double> measureWriteLatencies(String address) {
        try (var writer = new DiskWriteClient(address)) {
            LockstepTestbed.await("lines", () -> writer.latenciesMillis().size() >= WRITE_COUNT);
            return writer.latenciesMillis();
        }
    }

    private static boolean hasLeftServer(LockstepTestbed testbed, String server) {
        var vm = testbed.vmJson();
        return !vm.path("primary").asString().equals(server)
                && !vm.path("secondary").asString().equals(server);
    }
}
