package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.SteadyClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/**
 * Measures the interruption that clients see when a lockstep VM fails over. If a run fails, the
 * benchmark keeps the earlier results and continues in a new cluster. The terse metric names in
 * this class are only keys; {@link MetricLabels} maps them to readable labels.
 */
final class LockstepFailoverBenchmark {
    private static final Duration SETTLE_TIME = Duration.ofSeconds(2);
    private static final int WARM_UP_CONNECTIONS = 50;

    private static final int MAX_CONSECUTIVE_FAILURES = 3;

    private static final int MAX_LEADER_ATTEMPTS = 6;
    private static final double ELECTION_ALLOWANCE_MILLIS = 1200;
    private static final double RESYNC_TARGET_MILLIS = 6000;
    private static final double RESYNC_STALL_TARGET_MILLIS = 400;

    private static final String DECISION_STEP = "committed the decision";

    private final Benchmark.Plan plan;
    private final LockstepFault fault;
    private final boolean primaryIsLeader;
    private final List<Run> runs = new ArrayList<>();
    private List<Double> fsyncMillis = List.of();
    private int failedRuns;
    private long replyCount;
    private long wrongReplyCount;
    private DiskWriteClient.LineCounts diskLineCounts = DiskWriteClient.LineCounts.NONE;
    private long unverifiedDiskLines;

    /**
     * The durations measured in one failover, in milliseconds.
     *
     * @param takeover the time until the new primary serves clients
     * @param newConnection the time until a new connection gets a reply
     * @param existingConnection the longest wait on an existing connection
     * @param resync the time to restore lockstep
     * @param resyncStall a client's longest wait during the resync
     * @param decision how long the cluster took to decide on the failover, or empty if the deciding
     *     node failed too
     */
    private record Run(
            double takeover,
            double newConnection,
            double existingConnection,
            double resync,
            double resyncStall,
            OptionalDouble decision) {}

    private LockstepFailoverBenchmark(
            Benchmark.Plan plan, LockstepFault fault, boolean primaryIsLeader) {
        this.plan = plan;
        this.fault = fault;
        this.primaryIsLeader = primaryIsLeader;
    }

    /** Measures the normal case, in which the primary's server is not the Raft leader. */
    static Benchmark.Measurement of(LockstepFault fault) {
        return plan -> new LockstepFailoverBenchmark(plan, fault, false).measureAndSummarize();
    }

    static Benchmark.Measurement onRaftLeader(LockstepFault fault) {
        return plan -> new LockstepFailoverBenchmark(plan, fault, true).measureAndSummarize();
    }

    private List<Metric> measureAndSummarize() {
        measure();
        if (runs.isEmpty()) {
            throw new LabException("no run succeeded");
        }
        var description = fault.description() + (primaryIsLeader ? ", it led the journal" : "");
        var targets =
                primaryIsLeader ? fault.targets().plus(ELECTION_ALLOWANCE_MILLIS) : fault.targets();
        return List.of(
                metric(description + " -> other's output open", Run::takeover, targets.takeover())
                        .withP99Target(targets.takeoverP99()),
                metric(
                        "... a fresh connection is answered",
                        Run::newConnection,
                        targets.newConnection()),
                metric(
                        "... longest wait on a connection held open",
                        Run::existingConnection,
                        targets.existingConnection()),
                metric(
                        fault.affectsWholeServer()
                                ? "... its server ready again -> in lockstep again"
                                : "... output open -> in lockstep again",
                        Run::resync,
                        RESYNC_TARGET_MILLIS),
                metric(
                        "... longest wait on it meanwhile",
                        Run::resyncStall,
                        RESYNC_STALL_TARGET_MILLIS),
                errorCountMetric(
                        "replies wrong, lost or twice, of " + replyCount,
                        "replies",
                        wrongReplyCount),
                errorCountMetric(
                        "acknowledged disk lines lost, of "
                                + diskLineCounts.acknowledged()
                                + (unverifiedDiskLines == 0
                                        ? ""
                                        : " (not checked: " + unverifiedDiskLines + ")"),
                        "lines",
                        diskLineCounts.lost()),
                errorCountMetric(
                        "disk lines that are there twice, of " + diskLineCounts.acknowledged(),
                        "lines",
                        diskLineCounts.duplicated()),
                Metric.of(
                        "... the arbiter: first sign taken up -> stored, order sent",
                        "ms",
                        runs.stream()
                                .flatMapToDouble(run -> run.decision().stream())
                                .boxed()
                                .toList(),
                        2 * Metric.median(fsyncMillis) + 5),
                Metric.of("... beside it: a bare fsync on this disk", "ms", fsyncMillis),
                errorCountMetric(
                        "runs that failed, of " + (runs.size() + failedRuns), "runs", failedRuns));
    }

    private Metric metric(String description, Function<Run, Double> value, double target) {
        return Metric.of(description, "ms", runs.stream().map(value).toList(), target);
    }

    private static Metric errorCountMetric(String description, String unit, long count) {
        return Metric.of("... " + description, unit, List.of((double) count), 0);
    }

    private void measure() {
        int consecutiveFailures = 0;
        while (runs.size() + failedRuns < plan.runs()
                && consecutiveFailures < MAX_CONSECUTIVE_FAILURES) {
            consecutiveFailures = measureUntilFailure() ? 0 : consecutiveFailures + 1;
        }
        if (consecutiveFailures == MAX_CONSECUTIVE_FAILURES) {
            plan.progress()
                    .report(
                            MAX_CONSECUTIVE_FAILURES
                                    + " consecutive labs produced no results; skipping the remaining runs");
        }
    }

    /**
     * Starts a cluster and performs the remaining runs, stopping at the first failure. Returns
     * whether any run succeeded.
     */
    private boolean measureUntilFailure() {
        int runsBefore = runs.size();
        try (var testbed = LockstepTestbed.start("SYSTEM", plan.progress())) {
            testbed.awaitLockstep();
            if (fsyncMillis.isEmpty()) {
                fsyncMillis = JournalBench.measureFsyncMillis(testbed.lab().directory());
            }
            var writer = new DiskWriteClient(testbed.guestAddress());
            try (writer) {
                repeatFailovers(testbed, writer);
            } finally {
                verifyDisk(writer, testbed);
            }
        } catch (RuntimeException e) {
            // Even an unexpected exception must not discard an hour of results.
            failedRuns++;
            plan.progress().report("%s FAILED: %s".formatted(runLabel(), e));
        }
        return runs.size() > runsBefore;
    }

    private void repeatFailovers(LockstepTestbed testbed, DiskWriteClient writer) {
        try (var client = new SteadyClient(testbed.guestAddress())) {
            try {
                while (runs.size() + failedRuns < plan.runs()) {
                    runs.add(measureFailover(testbed, client, writer));
                }
            } finally {
                var statistics = client.stats();
                replyCount += statistics.replyCount();
                wrongReplyCount +=
                        statistics.wrongReplyCount() + (statistics.failure().isPresent() ? 1 : 0);
            }
        }
    }

    /**
     * Checks that the disk contains all acknowledged writes. The guest is restarted first, so that
     * it cannot reply from its cache.
     */
    private void verifyDisk(DiskWriteClient writer, LockstepTestbed testbed) {
        try {
            testbed.restartGuest();
            var lineCounts = writer.verify();
            plan.progress().report("on the guest's disk: " + lineCounts);
            diskLineCounts = diskLineCounts.plus(lineCounts);
        } catch (LabException e) {
            unverifiedDiskLines += writer.acknowledgedCount();
            plan.progress().report("the guest's disk could not be checked: " + e.getMessage());
        }
    }

    private String runLabel() {
        return "run %d of %d".formatted(runs.size() + failedRuns, plan.runs());
    }

    /**
     * Waits until lockstep is stable, and returns the primary's server. That server is the Raft
     * leader if and only if {@code primaryIsLeader} is set.
     */
    private String awaitStablePrimary(LockstepTestbed testbed) {
        for (int attempt = 0; attempt < MAX_LEADER_ATTEMPTS; attempt++) {
            testbed.awaitLockstep();
            if (primaryIsLeader) {
                testbed.colocatePrimaryAndRaftLeader();
            } else {
                LockstepTestbed.await(
                        "another node to become the Raft leader",
                        () -> !testbed.isRaftLeaderOnPrimary());
            }
            RestartTestbed.sleep(SETTLE_TIME);
            if (testbed.isInLockstep() && testbed.isRaftLeaderOnPrimary() == primaryIsLeader) {
                return testbed.primaryServer();
            }
        }
        throw new LabException(
                "the VM did not stay in lockstep for two seconds with the Raft leader %s"
                        .formatted(primaryIsLeader ? "on its server" : "elsewhere"));
    }

    private Run measureFailover(
            LockstepTestbed testbed, SteadyClient client, DiskWriteClient writer) {
        var primary = awaitStablePrimary(testbed);
        var failoversBefore = testbed.vmJson().path("failovers").asInt();
        Instant faultTime;
        double newConnectionMillis;
        try (var prober = new ConnectionProber(testbed.guestAddress())) {
            LockstepTestbed.await(
                    "replies on new connections", () -> prober.replyCount() > WARM_UP_CONNECTIONS);
            client.resetLongestWait();
            faultTime = fault.inject(testbed, primary);
            var injectionDoneNanos = System.nanoTime();
            var faultNanos =
                    injectionDoneNanos - Duration.between(faultTime, Instant.now()).toNanos();
            LockstepTestbed.await(
                    "a reply on a new connection",
                    () -> prober.recoveredAt(faultNanos, injectionDoneNanos).isPresent());
            newConnectionMillis =
                    (prober.recoveredAt(faultNanos, injectionDoneNanos).orElseThrow() - faultNanos)
                            / 1e6;
        }
        var existingConnectionMillis = client.awaitMoreReplies().longestWait().toNanos() / 1e6;
        LockstepTestbed.await(
                "the failover report",
                () ->
                        testbed.vmJson().path("failovers").asInt() > failoversBefore
                                && testbed.latestFailoverReport().path("to").isString());
        var report = testbed.latestFailoverReport();
        var servingSince = readServingStart(testbed.lab(), report.path("to").asString(), faultTime);
        client.resetLongestWait();
        var resyncStart = servingSince;
        if (fault.affectsWholeServer()) {
            fault.recover(testbed.lab(), primary);
            testbed.lab().awaitReady(LockstepTestbed.TIMEOUT);
            resyncStart = Instant.now();
        }
        testbed.awaitLockstepOn(report.path("to").asString());
        var resyncMillis = millisBetween(resyncStart, Instant.now());
        var statistics = client.awaitMoreReplies();
        if (!statistics.isErrorFree()) {
            throw new LabException(
                    "the client lost its connection or got an incorrect reply: " + statistics);
        }
        if (writer.failure().isPresent()) {
            throw new LabException(
                    "the disk writer lost its connection: " + writer.failure().get());
        }
        var resyncStallMillis = statistics.longestWait().toNanos() / 1e6;
        var run =
                new Run(
                        millisBetween(faultTime, servingSince),
                        newConnectionMillis,
                        existingConnectionMillis,
                        resyncMillis,
                        resyncStallMillis,
                        decisionMillis(report));
        logRun(primary, run, faultTime, report);
        return run;
    }

    /**
     * Returns when the new primary began to serve clients, according to its log. The time in the
     * failover report is too late, because it includes the delay of notifying the cluster.
     */
    private static Instant readServingStart(Lab lab, String newPrimary, Instant since) {
        try (var logLines = Files.lines(lab.logFile(newPrimary))) {
            return NodeLog.findServingStartTime(logLines, RestartTestbed.VM_NAME, since)
                    .orElseThrow(() ->
                            new LabException(
                                    newPrimary
                                            + " did not log when the VM started serving clients"));
        } catch (IOException | UncheckedIOException e) {
            throw new LabException(
                    "cannot read the log of " + newPrimary + ": " + e.getMessage(), e);
        }
    }

    private static double millisBetween(Instant from, Instant to) {
        return Duration.between(from, to).toNanos() / 1e6;
    }

    private void logRun(String primary, Run run, Instant faultTime, JsonNode report) {
        plan.progress()
                .report(
                        "run %d of %d: %s failed: serving clients after %.0f ms, new connection after %.0f ms, longest wait %.0f ms; lockstep restored after %.0f ms, longest wait during sync %.0f ms"
                                .formatted(
                                        runs.size() + failedRuns + 1,
                                        plan.runs(),
                                        primary,
                                        run.takeover(),
                                        run.newConnection(),
                                        run.existingConnection(),
                                        run.resync(),
                                        run.resyncStall()));
        for (var step : report.path("steps")) {
            plan.progress()
                    .report(
                            "    %+6d ms  %-8s %s%s"
                                    .formatted(
                                            Duration.between(faultTime, timeOf(step)).toMillis(),
                                            step.path("where").asString(),
                                            step.path("what").asString(),
                                            step.path("tookMs").isNumber()
                                                    ? " (" + step.path("tookMs") + " ms)"
                                                    : ""));
        }
    }

    private static Instant timeOf(JsonNode step) {
        return Instant.parse(step.path("at").asString());
    }

    private static OptionalDouble decisionMillis(JsonNode report) {
        var duration = findStep(report, DECISION_STEP).path("tookMs");
        return duration.isNumber()
                ? OptionalDouble.of(duration.asDouble())
                : OptionalDouble.empty();
    }

    private static JsonNode findStep(JsonNode report, String prefix) {
        for (var step : report.path("steps")) {
            if (step.path("what").asString().startsWith(prefix)) {
                return step;
            }
        }
        return report.path("steps").path(-1);
    }
}
