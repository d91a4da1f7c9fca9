package dev.belay.bench;

import dev.belay.bench.GuestLoadGenerator.Output;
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
 * Measures how much lockstep slows down a guest's clients. In lockstep, the guest runs on two
 * servers and is paused for a checkpoint at regular intervals. For each checkpoint interval, the
 * benchmark sends the same requests first in lockstep and then without it.
 */
final class LockstepCost {
    private static final Duration WARM_UP = Duration.ofSeconds(1);
    private static final Duration SETTLE_TIME = Duration.ofSeconds(1);

    /** This is long enough for Belay to adjust the checkpoint interval twice. */
    private static final Duration TUNING_TIME = Duration.ofSeconds(11);

    /**
     * A checkpoint interval.
     *
     * @param fixedDelay the interval, or empty if Belay tunes it automatically (labeled "governed")
     */
    record Interval(Optional<Duration> fixedDelay) {
        String label() {
            return fixedDelay.map(delay -> delay.toMillis() + " ms").orElse("governed");
        }

        /** Returns settings that pin the interval by making its minimum and maximum equal. */
        private String settings() {
            return fixedDelay
                    .map(delay ->
                            """

                            belay.lockstep {
                              checkpoint-delay = %1$d ms
                              checkpoint-delay-min = %1$d ms
                              checkpoint-delay-max = %1$d ms
                            }
                            """
                                    .formatted(delay.toMillis()))
                    .orElse("");
        }
    }

    /**
     * The parameters of a benchmark run.
     *
     * @param duration the duration of a single measurement; each checkpoint interval needs eight
     *     measurements
     */
    record Plan(
            int runs,
            Duration duration,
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
        benchmark.measureBaseline();
        return new LockstepCostReport(benchmark.rows, benchmark.failureCount);
    }

    private void measureBaseline() {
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
                            !GuestLoadGenerator.measureLatencies(
                                            BareColo.GUEST_ADDRESS, Output.IDENTICAL, WARM_UP)
                                    .isEmpty());
            var standaloneSamples = new EnumMap<Output, Sample>(Output.class);
            for (var output : Output.values()) {
                standaloneSamples.put(
                        output, sample(BareColo.GUEST_ADDRESS, output, plan.duration()));
            }
            bareQemu.enterLockstep();
            for (var output : Output.values()) {
                var initialTotals = bareQemu.checkpointTotals();
                var lockstepSample = sample(BareColo.GUEST_ADDRESS, output, plan.duration());
                rows.add(
                        new Row(
                                output,
                                "bare QEMU, %d ms".formatted(initialTotals.intervalMillis()),
                                getOrThrow(standaloneSamples, output),
                                lockstepSample,
                                bareQemu.checkpointTotals().minus(initialTotals)));
            }
        } catch (IOException | RuntimeException e) {
            failureCount++;
            plan.progress().report("bare QEMU FAILED: " + e);
        }
    }

    /**
     * Starts a cluster and takes intervals from the list until the list is empty or a measurement
     * fails. The failed interval is removed too.
     */
    private void measureUntilFailure(List<Interval> remainingIntervals) {
        try (var testbed = LockstepTestbed.start("RESTART", plan.progress())) {
            var configs = new TreeMap<String, NodeConfig>();
            for (var output : Output.values()) {
                sample(testbed.guestAddress(), output, WARM_UP);
            }
            while (!remainingIntervals.isEmpty()) {
                rows.addAll(measureInterval(testbed, remainingIntervals.getFirst(), configs));
                remainingIntervals.removeFirst();
            }
        } catch (IOException | RuntimeException e) {
            failureCount++;
            var interval =
                    remainingIntervals.isEmpty()
                            ? "cleanup"
                            : remainingIntervals.removeFirst().label();
            plan.progress().report("%s FAILED: %s".formatted(interval, e));
        }
    }

    private List<Row> measureInterval(
            LockstepTestbed testbed, Interval interval, Map<String, NodeConfig> configs)
            throws IOException {
        plan.progress().report("checkpoints: " + interval.label());
        applyInterval(testbed, interval, configs);
        testbed.enterLockstep();
        LockstepTestbed.await(
                "lockstep statistics", () -> testbed.vmJson().path("lockstep").isObject());
        RestartTestbed.sleep(SETTLE_TIME);
        if (interval.fixedDelay().isEmpty()) {
            GuestLoadGenerator.measureLatencies(
                    testbed.guestAddress(), Output.IDENTICAL, TUNING_TIME);
        }
        var lockstepSamples = new EnumMap<Output, Sample>(Output.class);
        var checkpoints = new EnumMap<Output, CheckpointTotals>(Output.class);
        for (var output : Output.values()) {
            var initialTotals = CheckpointTotals.read(testbed);
            lockstepSamples.put(output, sample(testbed.guestAddress(), output, plan.duration()));
            checkpoints.put(output, CheckpointTotals.since(initialTotals, testbed));
        }
        testbed.leaveLockstep();
        RestartTestbed.sleep(SETTLE_TIME);
        var results = new ArrayList<Row>();
        for (var output : Output.values()) {
            var row =
                    new Row(
                            output,
                            interval.label(),
                            sample(testbed.guestAddress(), output, plan.duration()),
                            getOrThrow(lockstepSamples, output),
                            getOrThrow(checkpoints, output));
            results.add(row);
            plan.progress().report(row.summary());
        }
        return results;
    }

    private static <T> T getOrThrow(Map<Output, T> byOutput, Output output) {
        var value = byOutput.get(output);
        if (value == null) {
            throw new LabException("no measurements for " + output);
        }
        return value;
    }

    private static Sample sample(String address, Output output, Duration duration) {
        return new Sample(
                GuestLoadGenerator.measureLatencies(address, output, duration),
                List.of(GuestLoadGenerator.measureRepliesPerSecond(address, output, duration)));
    }

    /**
     * Sets the interval on the VM's server. This restarts the node process, because it reads its
     * settings only at startup.
     */
    private void applyInterval(
            LockstepTestbed testbed, Interval interval, Map<String, NodeConfig> configs)
            throws IOException {
        var server = testbed.primary();
        var configFile = testbed.lab().config(server);
        var currentConfig = configs.get(server);
        if (currentConfig == null) {
            currentConfig =
                    new NodeConfig(Files.readString(configFile), new Interval(Optional.empty()));
        }
        configs.put(server, new NodeConfig(currentConfig.originalText(), interval));
        if (currentConfig.interval().equals(interval)) {
            return;
        }
        Files.writeString(configFile, currentConfig.originalText() + interval.settings());
        testbed.lab().crash(server);
        testbed.lab().awaitReady(LockstepTestbed.TIMEOUT);
    }
}
