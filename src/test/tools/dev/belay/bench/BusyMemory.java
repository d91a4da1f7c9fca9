package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.SteadyClient;
import dev.belay.os.TimeMark;
import dev.belay.programs.MemoryLoad;
import dev.belay.programs.MemoryLoad.Change;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/** Measures a guest that dirties memory faster than a limited link carries it. */
record BusyMemory(
        int megabitsPerSecond,
        int memoryMib,
        Duration duration,
        LabOptions.ProgressListener progress) {
    private static final String VM_PATH = "/api/v1/vms/" + RestartTestbed.VM_NAME;
    private static final double DIRTY_TO_LINK_RATIO = 2.5;
    private static final double VOLUME_TARGET = 4;
    private static final double STALL_TARGET_MILLIS = 1.5 * 400;
    private static final double SMALL_CHANGES_SLOWDOWN_TARGET = 1 / 0.7;
    private static final double WHOLE_PAGES_SLOWDOWN_TARGET = 1 / 0.4;
    private static final double CONCERN_TARGET_SECONDS = 30;

    /** Long enough for the cache of page deltas to fill. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(15);

    private static final Duration BURST_TIME = Duration.ofSeconds(2);

    /** Until then, earlier stalls would count toward the concern. */
    private static final Duration STALL_WINDOW = Duration.ofSeconds(61);

    private static final int MAX_BURSTS = 12;

    /** All rates are in MB/s. */
    private record Steady(double workRate, double linkUse, double stallMillis) {}

    private int filledMib() {
        return memoryMib * 3 / 4;
    }

    private double linkRate() {
        return megabitsPerSecond / 8.0;
    }

    private int dirtyRate() {
        return (int) Math.ceil(DIRTY_TO_LINK_RATIO * linkRate());
    }

    List<Metric> measureBelay() throws IOException {
        progress.report("starting a lab and a VM");
        try (var testbed =
                LockstepTestbed.startWithCustomVm(lab ->
                        lab.createVm(
                                        RestartTestbed.VM_NAME,
                                        address ->
                                                MemoryLoad.spec(
                                                        RestartTestbed.VM_NAME, address, memoryMib))
                                .address())) {
            testbed.lab().awaitGuest(testbed.guestAddress(), LockstepTestbed.TIMEOUT);
            testbed.awaitMirror();
            testbed.lab()
                    .servers()
                    .forEach(server -> testbed.lab().limitBandwidth(server, megabitsPerSecond));
            try (var load = new MemoryLoad(testbed.guestAddress(), filledMib())) {
                var metrics = new ArrayList<Metric>();
                for (var change : Change.values()) {
                    metrics.addAll(measureBelay(testbed, load, change));
                }
                metrics.addAll(measureBursts(testbed, load));
                testbed.lab().cutPower(testbed.primaryServer());
                metrics.add(
                        metric(
                                "memory damaged after all that and a power cut",
                                "",
                                load.isMemoryIntact() ? 0 : 1,
                                0));
                return metrics;
            }
        }
    }

    private List<Metric> measureBelay(LockstepTestbed testbed, MemoryLoad load, Change change)
            throws IOException {
        progress.report("--- " + label(change));
        testbed.leaveLockstep();
        load.write(dirtyRate(), change);
        LongSupplier sentBytes =
                () ->
                        testbed.lab().servers().stream()
                                .mapToLong(server -> LimitedLink.sentBytes(testbed.lab(), server))
                                .sum();
        var mirrored = measureSteady(testbed.guestAddress(), load, sentBytes);
        var metrics = new ArrayList<Metric>();
        metrics.add(metric(label(change) + ": work with a mirror", "MB/s", mirrored.workRate()));
        metrics.addAll(
                measureCopy(
                        "migration", testbed.guestAddress(), sentBytes, () -> migrate(testbed)));
        var forecast = testbed.lab().get(VM_PATH + "/lockstep-forecast").orElseThrow();
        progress.report(forecast.path("summary").asString());
        metrics.addAll(
                measureCopy(
                        "entry into lockstep",
                        testbed.guestAddress(),
                        sentBytes,
                        testbed::enterLockstep));
        metrics.add(
                metric(
                        "... entry into lockstep: forecast",
                        "s",
                        forecast.path("entrySeconds").asDouble()));
        var lockstep = measureSteady(testbed.guestAddress(), load, sentBytes);
        if (!testbed.isInLockstep()) {
            throw new LabException("the VM has left lockstep");
        }
        metrics.add(
                metric(
                        "... lockstep: longest stall",
                        "ms",
                        lockstep.stallMillis(),
                        STALL_TARGET_MILLIS));
        metrics.add(
                metric(
                        "... lockstep: forecast stall",
                        "ms",
                        forecast.path("stallMillis").asDouble()));
        metrics.add(metric("... lockstep: link use", "MB/s", lockstep.linkUse()));
        metrics.add(metric("... lockstep: work", "MB/s", lockstep.workRate()));
        metrics.add(
                change == Change.SMALL
                        ? metric(
                                "... lockstep: slowdown",
                                "x",
                                mirrored.workRate() / lockstep.workRate(),
                                SMALL_CHANGES_SLOWDOWN_TARGET)
                        : metric(
                                "... lockstep: link speed divided by work",
                                "x",
                                linkRate() / lockstep.workRate(),
                                WHOLE_PAGES_SLOWDOWN_TARGET));
        return metrics;
    }

    private static void migrate(LockstepTestbed testbed) {
        var source = testbed.primaryServer();
        testbed.lab().post(VM_PATH + "/move");
        LockstepTestbed.await("the migration", () -> !testbed.primaryServer().equals(source));
        testbed.awaitMirror();
    }

    private List<Metric> measureCopy(
            String name, String address, LongSupplier sentBytes, Runnable copy) {
        progress.report(name);
        try (var client = new SteadyClient(address)) {
            long sentBefore = sentBytes.getAsLong();
            var began = TimeMark.now();
            copy.run();
            return List.of(
                    metric("... %s: time".formatted(name), "s", began.elapsed().toMillis() / 1e3),
                    metric(
                            "... %s: sent, relative to the filled memory".formatted(name),
                            "x",
                            (sentBytes.getAsLong() - sentBefore)
                                    / (double) ((long) filledMib() << 20),
                            VOLUME_TARGET),
                    metric(
                            "... %s: longest stall".formatted(name),
                            "ms",
                            (double) client.finish().longestWait().toMillis()));
        }
    }

    private Steady measureSteady(String address, MemoryLoad load, LongSupplier sentBytes)
            throws IOException {
        RestartTestbed.sleep(SETTLE_TIME);
        try (var client = new SteadyClient(address)) {
            long writtenBefore = load.writtenBytes();
            long sentBefore = sentBytes.getAsLong();
            var began = TimeMark.now();
            RestartTestbed.sleep(duration);
            long written = load.writtenBytes() - writtenBefore;
            double micros = began.elapsed().toNanos() / 1e3;
            var steady =
                    new Steady(
                            written / micros,
                            (sentBytes.getAsLong() - sentBefore) / micros,
                            (double) client.finish().longestWait().toMillis());
            progress.report(steady.toString());
            return steady;
        }
    }

    /** Pacing follows the last checkpoint, so each burst after a quiet time causes a long stall. */
    private List<Metric> measureBursts(LockstepTestbed testbed, MemoryLoad load)
            throws IOException {
        progress.report("--- bursts");
        load.pause();
        RestartTestbed.sleep(STALL_WINDOW);
        try (var client = new SteadyClient(testbed.guestAddress())) {
            var began = TimeMark.now();
            for (int burst = 0; burst < MAX_BURSTS && !hasStallConcern(testbed); burst++) {
                load.write(4 * dirtyRate(), Change.WHOLE_PAGE);
                RestartTestbed.sleep(BURST_TIME);
                load.pause();
                RestartTestbed.sleep(BURST_TIME);
            }
            var stall =
                    metric(
                            "bursts: longest stall",
                            "ms",
                            (double) client.finish().longestWait().toMillis());
            return hasStallConcern(testbed)
                    ? List.of(
                            stall,
                            metric(
                                    "... time until the status reports them",
                                    "s",
                                    began.elapsed().toMillis() / 1e3,
                                    CONCERN_TARGET_SECONDS))
                    : List.of(stall);
        }
    }

    private static boolean hasStallConcern(LockstepTestbed testbed) {
        return testbed.lab()
                .get("/api/v1/overview")
                .orElseThrow()
                .toString()
                .contains("stalls/" + RestartTestbed.VM_NAME);
    }

    List<Metric> measureBareQemu() throws IOException {
        progress.report("--- baseline: bare QEMU");
        try (var link = new LimitedLink(megabitsPerSecond);
                var qemu =
                        new BareColo(
                                memoryMib,
                                MemoryLoad.kernelBoot(BareColo.GUEST_ADDRESS),
                                Optional.empty())) {
            LockstepTestbed.await("the guest to boot", BusyMemory::isBareGuestUp);
            try (var load = new MemoryLoad(BareColo.GUEST_ADDRESS, filledMib())) {
                qemu.enterLockstep(link, BareColo.Encoding.WHOLE_PAGES);
                var metrics = new ArrayList<Metric>();
                for (var change : Change.values()) {
                    load.write(dirtyRate(), change);
                    var steady = measureSteady(BareColo.GUEST_ADDRESS, load, link::sentBytes);
                    var _ = qemu.checkpointTotals();
                    metrics.add(
                            metric(
                                    "bare QEMU, %s: longest stall".formatted(label(change)),
                                    "ms",
                                    steady.stallMillis()));
                    metrics.add(metric("... link use", "MB/s", steady.linkUse()));
                    metrics.add(metric("... work", "MB/s", steady.workRate()));
                }
                return metrics;
            }
        }
    }

    private static boolean isBareGuestUp() {
        try (var client = new SteadyClient(BareColo.GUEST_ADDRESS)) {
            return client.awaitMoreReplies().isErrorFree();
        }
    }

    private static String label(Change change) {
        return change == Change.SMALL ? "small changes" : "incompressible pages";
    }

    private static Metric metric(String description, String unit, double value) {
        return Metric.of(description, unit, List.of(value));
    }

    private static Metric metric(String description, String unit, double value, double target) {
        return Metric.of(description, unit, List.of(value), target);
    }
}
