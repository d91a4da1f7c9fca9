package dev.belay.bench;

import dev.belay.bench.LockstepCostReport.Sample;
import dev.belay.bench.WorkloadReport.Row;
import dev.belay.lab.LabOptions;
import dev.belay.programs.DatabaseReader;
import dev.belay.programs.DebianGuest;
import dev.belay.programs.PersistentClients;
import dev.belay.programs.TransactionAudit;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Measures how much lockstep slows down real applications. The benchmark measures the same guest
 * first standalone (without lockstep) and then in lockstep, and optionally cuts the primary's
 * power. For comparison, it then measures lockstep in bare QEMU, without Belay.
 *
 * <p>Metric names identify results in the JSON output, and so keep their legacy wording. {@link
 * MetricLabels} rewords them for display.
 */
final class WorkloadRunner {
    private static final Duration SETTLE_TIME = Duration.ofSeconds(2);

    /** Long enough for two periods of the lockstep statistics. */
    private static final Duration IDLE_TIME = Duration.ofSeconds(10);

    private static final double PAUSE_TARGET_MILLIS = 10;
    private static final double SLOWDOWN_TARGET = 2;
    private static final double CLOCK_LAG_TARGET_MILLIS = 1000;

    private static final int CLIENTS_PER_SERVICE = 4;

    /** How long the clients run before the power cut, and again after it. */
    private static final Duration OBSERVATION_TIME = Duration.ofSeconds(5);

    record Plan(
            List<Workload> workloads,
            boolean withPowerCut,
            Duration measurementTime,
            LabOptions.ProgressListener progress) {}

    private record Case(Workload workload, int clientCount) {
        private String label() {
            return "%s, clients: %d"
                    .formatted(MetricLabels.of(workload.description()), clientCount);
        }
    }

    private final Plan plan;
    private final LockstepTestbed testbed;
    private final DebianGuest guest;
    private final List<Row> rows = new ArrayList<>();
    private final List<Metric> otherMetrics = new ArrayList<>();
    private int failedStepCount;

    private WorkloadRunner(Plan plan, LockstepTestbed testbed, DebianGuest guest) {
        this.plan = plan;
        this.testbed = testbed;
        this.guest = guest;
    }

    /** Runs the plan. A failed step is reported and does not affect the other steps. */
    static WorkloadReport measure(Plan plan) {
        plan.progress().report("starting a lab and a Debian VM");
        var guestHolder = new ArrayList<DebianGuest>();
        WorkloadRunner runner;
        try (var testbed =
                LockstepTestbed.startWithCustomVm(lab -> {
                    guestHolder.add(
                            DebianGuest.create(lab, RestartTestbed.VM_NAME, plan.progress()));
                    return guestHolder.getFirst().address();
                })) {
            runner = new WorkloadRunner(plan, testbed, guestHolder.getFirst());
            runner.measureInCluster();
        }
        // Measure bare QEMU after the cluster has stopped, so that the nodes take no CPU time.
        runner.runStep("bare QEMU", runner::measureBareQemu);
        return new WorkloadReport(
                List.copyOf(runner.rows), List.copyOf(runner.otherMetrics), runner.failedStepCount);
    }

    private void measureInCluster() {
        LockstepTestbed.await(
                "the disk to be mirrored",
                () -> testbed.vmJson().path("protection").asString().equals("PROTECTED"));
        var standaloneSamples = measureStandalone();
        testbed.enterLockstep();
        runStep("idle checkpoint pause", this::measureIdlePause);
        for (var benchmarkCase : cases()) {
            runStep(
                    benchmarkCase.label(),
                    () -> rows.add(measureInLockstep(benchmarkCase, standaloneSamples)));
        }
        runStep("guest clock", this::measureClockLag);
        if (plan.withPowerCut()) {
            runStep("power cut", this::measurePowerCut);
        }
    }

    /**
     * Repeats each single-client workload with QEMU's own lockstep (COLO), and records the slowdown
     * both with and without Belay.
     */
    private void measureBareQemu() throws IOException {
        plan.progress().report("--- baseline: bare QEMU");
        var singleClientRows =
                rows.stream()
                        .filter(row -> row.clients() == 1 && row.standalone().isPresent())
                        .toList();
        if (singleClientRows.isEmpty()) {
            return;
        }
        var bareGuest =
                new DebianGuest(guest.name(), BareColo.GUEST_ADDRESS, guest.imageDirectory());
        try (var bareQemu =
                new BareColo(
                        DebianGuest.MEMORY_MIB,
                        bareGuest.kernelBoot(),
                        Optional.of(bareGuest.imageDirectory().resolve("disk")))) {
            bareGuest.awaitServices(plan.progress());
            var standaloneSamples =
                    singleClientRows.stream()
                            .map(row ->
                                    ConcurrentClients.measure(
                                            bareGuest, row.workload(), 1, plan.measurementTime()))
                            .toList()
                            .iterator();
            bareQemu.enterLockstep();
            RestartTestbed.sleep(IDLE_TIME);
            var initialTotals = bareQemu.checkpointTotals();
            RestartTestbed.sleep(IDLE_TIME);
            otherMetrics.add(
                    WorkloadReport.singleValueMetric(
                            "bare QEMU: checkpoint pause of an idle guest",
                            "ms",
                            bareQemu.checkpointTotals().minus(initialTotals).averagePauseMillis()));
            for (var row : singleClientRows) {
                var description = new Case(row.workload(), 1).label();
                plan.progress().report(description);
                otherMetrics.add(
                        Metric.of(
                                description + ": slowdown",
                                "x",
                                List.of(
                                        slowdown(
                                                row.workload(),
                                                row.standalone().orElseThrow(),
                                                row.lockstep())),
                                SLOWDOWN_TARGET));
                var lockstepSample =
                        ConcurrentClients.measure(
                                bareGuest, row.workload(), 1, plan.measurementTime());
                var _ = bareQemu.checkpointTotals();
                otherMetrics.add(
                        WorkloadReport.singleValueMetric(
                                "... in bare QEMU",
                                "x",
                                slowdown(
                                        row.workload(), standaloneSamples.next(), lockstepSample)));
            }
        }
    }

    /**
     * Returns the factor by which lockstep reduces throughput. If the client waits between
     * requests, the factor is based on median latency instead.
     */
    private static double slowdown(
            Workload workload, Sample standaloneSample, Sample lockstepSample) {
        return workload.thinkTime().isZero()
                ? Metric.median(standaloneSample.repliesPerSecond())
                        / Metric.median(lockstepSample.repliesPerSecond())
                : Metric.median(lockstepSample.latenciesMillis())
                        / Metric.median(standaloneSample.latenciesMillis());
    }

    private List<Case> cases() {
        return plan.workloads().stream()
                .flatMap(workload ->
                        workload.clientCounts().stream()
                                .map(clientCount -> new Case(workload, clientCount)))
                .toList();
    }

    @FunctionalInterface
    private interface Step {
        void run() throws IOException;
    }

    private void runStep(String description, Step step) {
        try {
            step.run();
        } catch (IOException | RuntimeException e) {
            failedStepCount++;
            plan.progress().report("%s FAILED: %s".formatted(description, e.getMessage()));
        }
    }

    private Map<Case, Sample> measureStandalone() {
        plan.progress().report("--- at level RESTART");
        var samples = new HashMap<Case, Sample>();
        for (var benchmarkCase : cases()) {
            plan.progress().report(benchmarkCase.label());
            runStep(
                    benchmarkCase.label(),
                    () ->
                            samples.put(
                                    benchmarkCase,
                                    ConcurrentClients.measure(
                                            guest,
                                            benchmarkCase.workload(),
                                            benchmarkCase.clientCount(),
                                            plan.measurementTime())));
        }
        return samples;
    }

    private void measureIdlePause() {
        plan.progress().report("--- at level SYSTEM");
        RestartTestbed.sleep(IDLE_TIME);
        var initialTotals = CheckpointTotals.read(testbed);
        RestartTestbed.sleep(IDLE_TIME);
        otherMetrics.add(
                Metric.of(
                        "a guest at rest pauses for a checkpoint",
                        "ms",
                        List.of(
                                CheckpointTotals.readSince(initialTotals, testbed)
                                        .averagePauseMillis()),
                        PAUSE_TARGET_MILLIS));
    }

    private Row measureInLockstep(Case benchmarkCase, Map<Case, Sample> standaloneSamples)
            throws IOException {
        testbed.awaitLockstep();
        var initialTotals = CheckpointTotals.read(testbed);
        var sample =
                ConcurrentClients.measure(
                        guest,
                        benchmarkCase.workload(),
                        benchmarkCase.clientCount(),
                        plan.measurementTime());
        var checkpoints = CheckpointTotals.readSince(initialTotals, testbed);
        var row =
                new Row(
                        benchmarkCase.workload(),
                        benchmarkCase.clientCount(),
                        Optional.ofNullable(standaloneSamples.get(benchmarkCase)),
                        sample,
                        checkpoints,
                        clockLag());
        plan.progress().report(row.summary());
        return row;
    }

    private Duration clockLag() throws IOException {
        try (var database = new DatabaseReader(guest)) {
            return database.clockLag();
        }
    }

    private void measureClockLag() throws IOException {
        otherMetrics.add(
                Metric.of(
                        "the guest's clock is off after that",
                        "ms",
                        List.of((double) clockLag().abs().toMillis()),
                        CLOCK_LAG_TARGET_MILLIS));
    }

    private void measurePowerCut() throws IOException {
        testbed.awaitLockstep();
        var server = testbed.primaryServer();
        try (var clients = new PersistentClients(guest, CLIENTS_PER_SERVICE)) {
            RestartTestbed.sleep(OBSERVATION_TIME);
            clients.resetLongestWaits();
            plan.progress().report("cutting power to %s".formatted(server));
            testbed.lab().cutPower(server);
            RestartTestbed.sleep(OBSERVATION_TIME);
            clients.awaitMoreReplies();
            var audit = clients.stopAndAudit();
            addPowerCutMetrics(clients, audit);
        }
    }

    private void addPowerCutMetrics(PersistentClients clients, TransactionAudit audit) {
        otherMetrics.add(longestWaitMetric("HTTPS", clients.webStatistics()));
        otherMetrics.add(longestWaitMetric("data base", clients.databaseStatistics()));
        otherMetrics.add(
                errorCountMetric("connections lost, or replies wrong", countErrors(clients)));
        otherMetrics.add(
                errorCountMetric(
                        "transactions missing or repeated, of %d acknowledged"
                                .formatted(audit.acknowledged()),
                        audit.missing() + audit.duplicated() + audit.unexpected()));
        otherMetrics.add(
                errorCountMetric(
                        "sums of the data base that differ from the first",
                        audit.tableTotals().stream()
                                .filter(total -> !total.equals(audit.tableTotals().getFirst()))
                                .count()));
    }

    private static Metric longestWaitMetric(
            String service, PersistentClients.Statistics statistics) {
        return WorkloadReport.singleValueMetric(
                "power cut: longest wait, " + service, "ms", statistics.longestWait().toMillis());
    }

    private static long countErrors(PersistentClients clients) {
        return List.of(clients.webStatistics(), clients.databaseStatistics()).stream()
                .mapToLong(statistics ->
                        statistics.wrongReplyCount() + statistics.disconnectReasons().size())
                .sum();
    }

    private static Metric errorCountMetric(String description, long count) {
        return Metric.of("... " + description, "", List.of((double) count), 0);
    }
}
