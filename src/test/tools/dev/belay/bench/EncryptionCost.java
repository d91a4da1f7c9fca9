package dev.belay.bench;

import dev.belay.bench.GuestLoadGenerator.ReplyKind;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Measures the overhead of encrypting the traffic between nodes. The same VM is benchmarked before
 * and after encryption is enabled. In the metric names, "readable" means unencrypted.
 */
final class EncryptionCost {
    /** This resource's "closed" field is true once all nodes use encrypted traffic. */
    private static final String ENCRYPTION_PATH = "/api/v1/cluster/encryption";

    private static final Duration SETTLE_TIME = Duration.ofSeconds(3);
    private static final double NANOS_PER_MILLI = 1e6;

    private final LockstepTestbed testbed;
    private final Duration sampleTime;
    private final LabOptions.ProgressListener progress;

    /**
     * The results of one phase (unencrypted or encrypted), in milliseconds.
     *
     * @param writeLatencies the latencies of writes to a mirrored disk
     * @param checkpointPauses for each run, the average time that the VM is paused to copy its
     *     state to the secondary
     * @param failoverStalls for each run, a client's longest wait after the primary server loses
     *     power
     */
    private record Costs(
            List<Double> writeLatencies,
            List<Double> checkpointPauses,
            List<Double> failoverStalls) {}

    private EncryptionCost(
            LockstepTestbed testbed, Duration sampleTime, LabOptions.ProgressListener progress) {
        this.testbed = testbed;
        this.sampleTime = sampleTime;
        this.progress = progress;
    }

    static List<Metric> measure(
            int runs, Duration sampleTime, LabOptions.ProgressListener progress) {
        try (var testbed = LockstepTestbed.start("RESTART", progress)) {
            var benchmark = new EncryptionCost(testbed, sampleTime, progress);
            var unencrypted = benchmark.measurePhase("unencrypted", runs);
            progress.report("encrypting");
            testbed.lab().post(ENCRYPTION_PATH);
            LockstepTestbed.await(
                    "all nodes to enable encryption",
                    () ->
                            testbed.lab()
                                    .get(ENCRYPTION_PATH)
                                    .filter(state -> state.path("closed").asBoolean())
                                    .isPresent());
            var encrypted = benchmark.measurePhase("encrypted", runs);
            return List.of(
                    Metric.of("a mirrored write, readable", "ms", unencrypted.writeLatencies()),
                    Metric.of("... encrypted", "ms", encrypted.writeLatencies()),
                    Metric.of(
                            "pause for a checkpoint, readable",
                            "ms",
                            unencrypted.checkpointPauses()),
                    Metric.of("... encrypted", "ms", encrypted.checkpointPauses()),
                    Metric.of(
                            "longest wait at a power cut, readable",
                            "ms",
                            unencrypted.failoverStalls()),
                    Metric.of("... encrypted", "ms", encrypted.failoverStalls()));
        }
    }

    /**
     * Formats each pair of metrics with its ratio. The list must alternate between unencrypted and
     * encrypted results.
     */
    static String formatTable(List<Metric> metrics) {
        var text = new StringBuilder("unencrypted : encrypted (ratio)");
        for (int i = 0; i + 1 < metrics.size(); i += 2) {
            text.append(
                    "\n%-24s  %s ms"
                            .formatted(
                                    metrics.get(i).description().replace(", readable", ""),
                                    LockstepCostReport.formatComparison(
                                            metrics.get(i).median(), metrics.get(i + 1).median())));
        }
        return text.toString();
    }

    private Costs measurePhase(String label, int runs) {
        var costs = new Costs(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
        for (int run = 0; run < runs; run++) {
            awaitMirror();
            progress.report(label + ": writes");
            costs.writeLatencies().addAll(measureWrites());
            testbed.enterLockstep();
            RestartTestbed.sleep(SETTLE_TIME);
            progress.report(label + ": checkpoints");
            var initialTotals = CheckpointTotals.read(testbed);
            GuestLoadGenerator.measureLatenciesMillis(
                    testbed.guestAddress(), ReplyKind.DIVERGING, sampleTime);
            costs.checkpointPauses()
                    .add(CheckpointTotals.readSince(initialTotals, testbed).averagePauseMillis());
            progress.report(label + ": power cut");
            costs.failoverStalls().add(measureFailoverStall());
            testbed.leaveLockstep();
        }
        return costs;
    }

    private void awaitMirror() {
        testbed.awaitMirror();
        RestartTestbed.sleep(SETTLE_TIME);
    }

    private List<Double> measureWrites() {
        try (var writer = new DiskWriteClient(testbed.guestAddress())) {
            RestartTestbed.sleep(sampleTime);
            writer.failure()
                    .ifPresent(reason -> {
                        throw new LabException(
                                "the guest's disk service is not responding: " + reason);
                    });
            return writer.latenciesMillis();
        }
    }

    private double measureFailoverStall() {
        var oldPrimary = testbed.primaryServer();
        try (var writer = new DiskWriteClient(testbed.guestAddress())) {
            RestartTestbed.sleep(SETTLE_TIME);
            writer.resetMaxLatency();
            var powerCutAtNanos = System.nanoTime();
            testbed.lab().cutPower(oldPrimary);
            LockstepTestbed.await(
                    "the other server to take over",
                    () -> !testbed.primaryServer().equals(oldPrimary));
            RestartTestbed.sleep(SETTLE_TIME);
            writer.failure()
                    .ifPresent(reason -> {
                        throw new LabException(
                                "%.0f ms after the power cut, the client lost its connection: %s"
                                        .formatted(
                                                (System.nanoTime() - powerCutAtNanos)
                                                        / NANOS_PER_MILLI,
                                                reason));
                    });
            return writer.maxLatencyMillis();
        } finally {
            testbed.lab().start(oldPrimary);
            testbed.lab().awaitReady(LockstepTestbed.TIMEOUT);
            testbed.awaitLockstep();
        }
    }
}
