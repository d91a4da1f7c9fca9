package dev.belay.bench;

import dev.belay.bench.GuestLoadGenerator.ReplyKind;
import dev.belay.bench.LockstepCostReport.Row;
import dev.belay.bench.LockstepCostReport.Sample;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.model.spec.KernelBoot;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Measures how much lockstep slows down a guest's clients. Lockstep pauses the guest for a
 * checkpoint at regular intervals, and whenever the output of its two replicas differs. For each
 * checkpoint interval and each {@link ReplyKind}, the benchmark sends the same requests first in
 * lockstep and then without it.
 */
final class LockstepCost {
    private static final Duration WARM_UP = Duration.ofSeconds(1);
    private static final Duration SETTLE_TIME = Duration.ofSeconds(1);

    /**
     * A checkpoint interval.
     *
     * @param fixedLength the interval, or empty for the default (labeled "governed")
     */
    record Interval(Optional<Duration> fixedLength) {
        String label() {
            return fixedLength.map(length -> length.toMillis() + " ms").orElse("governed");
        }

        /** Returns settings that pin the interval by making its minimum and maximum equal. */
        String settings() {
            return fixedLength
                    .map(length ->
                            """

                            belay.lockstep {
                              checkpoint-delay = %1$d ms
                              checkpoint-delay-min = %1$d ms
                              checkpoint-delay-max = %1$d ms
                            }
                            """
                                    .formatted(length.toMillis()))
                    .orElse("");
        }
    }

    /**
     * The parameters of a benchmark run.
     *
     * @param measurementDuration the duration of a single measurement; each checkpoint interval
     *     needs eight measurements
     */
    record Plan(
            int runs,
            Duration measurementDuration,
            List<Interval> intervals,
            LabOptions.ProgressListener progress) {}

    private record NodeConfig(String originalText, Interval interval) {}

    private final Plan plan;
    private final List<Row> rows = new ArrayList<>();
    private int failureCount;

    private LockstepCost(Plan plan) {
        this.plan = plan;
    }

    /**
     * Benchmarks each checkpoint interval in turn. A failure is reported and does not affect the
     * other intervals.
     */
    static LockstepCostReport measure(Plan plan) {
        var benchmark = new LockstepCost(plan);
        var remainingIntervals = new ArrayList<Interval>();
        for (int run = 0; run < plan.runs(); run++) {
            remainingIntervals.addAll(plan.intervals());
        }
        while (!remainingIntervals.isEmpty()) {
            benchmark.measureUntilFailure(remainingIntervals);
        }
        benchmark.measureBareQemu();
        return new LockstepCostReport(benchmark.rows, benchmark.failureCount);
    }

    /** Measures QEMU's lockstep (COLO) without Belay, as a baseline. */
    private void measureBareQemu() {
        plan.progress().report("baseline: bare QEMU");
        var boot =
                new KernelBoot(
                        System.getenv("BELAY_GUEST_KERNEL"),
                        System.getenv("BELAY_GUEST_INITRD"),
                        TestVm.KERNEL_OPTIONS + " belay.ip=" + BareColo.GUEST_ADDRESS + "/24");
        try (var bareQemu = new BareColo(128, boot, Optional.empty())) {
            LockstepTestbed.await(
                    "the guest",
                    () ->
                            !GuestLoadGenerator.measureLatenciesMillis(
                                            BareColo.GUEST_ADDRESS, ReplyKind.IDENTICAL, WARM_UP)
                                    .isEmpty());
            var standaloneSamples = new EnumMap<ReplyKind, Sample>(ReplyKind.class);
            for (var replyKind : ReplyKind.values()) {
                standaloneSamples.put(
                        replyKind,
                        measureSample(
                                BareColo.GUEST_ADDRESS, replyKind, plan.measurementDuration()));
            }
            bareQemu.enterLockstep();
            for (var replyKind : ReplyKind.values()) {
                var initialTotals = bareQemu.checkpointTotals();
                var lockstepSample =
                        measureSample(
                                BareColo.GUEST_ADDRESS, replyKind, plan.measurementDuration());
                rows.add(
                        new Row(
                                replyKind,
                                "bare QEMU, %d ms".formatted(initialTotals.intervalMillis()),
                                getOrThrow(standaloneSamples, replyKind),
                                lockstepSample,
                                bareQemu.checkpointTotals().minus(initialTotals)));
            }
        } catch (IOException | RuntimeException e) {
            failureCount++;
            plan.progress().report("bare QEMU FAILED: " + e);
        }
    }

    /**
     * Starts a cluster and measures the intervals until none is left or a measurement fails. Each
     * attempted interval is removed from the list, even if it failed.
     */
    private void measureUntilFailure(List<Interval> remainingIntervals) {
        try (var testbed = LockstepTestbed.start("RESTART", plan.progress())) {
            var configsByServer = new TreeMap<String, NodeConfig>();
            for (var replyKind : ReplyKind.values()) {
                measureSample(testbed.guestAddress(), replyKind, WARM_UP);
            }
            while (!remainingIntervals.isEmpty()) {
                rows.addAll(
                        measureInterval(testbed, remainingIntervals.getFirst(), configsByServer));
                remainingIntervals.removeFirst();
            }
        } catch (IOException | RuntimeException e) {
            failureCount++;
            var failedStep =
                    remainingIntervals.isEmpty()
                            ? "cleanup"
                            : remainingIntervals.removeFirst().label();
            plan.progress().report("%s FAILED: %s".formatted(failedStep, e));
        }
    }

    private List<Row> measureInterval(
            LockstepTestbed testbed, Interval interval, Map<String, NodeConfig> configsByServer)
            throws IOException {
        plan.progress().report("checkpoints: " + interval.label());
        applyInterval(testbed, interval, configsByServer);
        testbed.enterLockstep();
        LockstepTestbed.await(
                "lockstep statistics", () -> testbed.vmJson().path("lockstep").isObject());
        RestartTestbed.sleep(SETTLE_TIME);
        var lockstepSamples = new EnumMap<ReplyKind, Sample>(ReplyKind.class);
        var checkpoints = new EnumMap<ReplyKind, CheckpointTotals>(ReplyKind.class);
        for (var replyKind : ReplyKind.values()) {
            var initialTotals = CheckpointTotals.read(testbed);
            lockstepSamples.put(
                    replyKind,
                    measureSample(testbed.guestAddress(), replyKind, plan.measurementDuration()));
            checkpoints.put(replyKind, CheckpointTotals.readSince(initialTotals, testbed));
        }
        testbed.leaveLockstep();
        RestartTestbed.sleep(SETTLE_TIME);
        var results = new ArrayList<Row>();
        for (var replyKind : ReplyKind.values()) {
            var row =
                    new Row(
                            replyKind,
                            interval.label(),
                            measureSample(
                                    testbed.guestAddress(), replyKind, plan.measurementDuration()),
                            getOrThrow(lockstepSamples, replyKind),
                            getOrThrow(checkpoints, replyKind));
            results.add(row);
            plan.progress().report(row.summary());
        }
        return results;
    }

    private static <T> T getOrThrow(Map<ReplyKind, T> byReplyKind, ReplyKind replyKind) {
        var value = byReplyKind.get(replyKind);
        if (value == null) {
            throw new LabException("no measurements for " + replyKind);
        }
        return value;
    }

    private static Sample measureSample(String address, ReplyKind replyKind, Duration duration) {
        return new Sample(
                GuestLoadGenerator.measureLatenciesMillis(address, replyKind, duration),
                List.of(GuestLoadGenerator.measureRepliesPerSecond(address, replyKind, duration)));
    }

    /**
     * Sets the interval on the VM's server, and restarts the node process, which reads its settings
     * only at startup.
     */
    private void applyInterval(
            LockstepTestbed testbed, Interval interval, Map<String, NodeConfig> configsByServer)
            throws IOException {
        var server = testbed.primaryServer();
        var configFile = testbed.lab().configFile(server);
        var currentConfig = configsByServer.get(server);
        if (currentConfig == null) {
            currentConfig =
                    new NodeConfig(Files.readString(configFile), new Interval(Optional.empty()));
        }
        configsByServer.put(server, new NodeConfig(currentConfig.originalText(), interval));
        if (currentConfig.interval().equals(interval)) {
            return;
        }
        Files.writeString(configFile, currentConfig.originalText() + interval.settings());
        testbed.lab().crashNodeProcess(server);
        testbed.lab().awaitReady(LockstepTestbed.TIMEOUT);
    }
}
