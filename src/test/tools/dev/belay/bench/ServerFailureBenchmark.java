package dev.belay.bench;

import dev.belay.lab.EchoClient;
import dev.belay.lab.FenceBehavior;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Measures how long a VM takes to restart elsewhere after its server fails. A fence agent shortens
 * that time, because it powers the failed server off and the cluster need not wait for a timeout.
 */
final class ServerFailureBenchmark {
    private static final double ELECTION_ALLOWANCE_MILLIS = 1200;

    private ServerFailureBenchmark() {}

    /**
     * How the server fails. If only its processes die, the kernel resets their connections, so
     * peers detect the failure sooner.
     */
    private enum FailureMode {
        POWER_CUT("power of its server cut") {
            @Override
            Instant inject(Lab lab, String server) {
                return lab.cutPower(server);
            }
        },
        ALL_PROCESSES_KILLED("all processes of its server killed") {
            @Override
            Instant inject(Lab lab, String server) {
                return lab.killProcesses(server);
            }
        };

        private final String description;

        FailureMode(String description) {
            this.description = description;
        }

        abstract Instant inject(Lab lab, String server);
    }

    static List<Metric> measurePowerCut(Benchmark.Plan plan) {
        return measure(plan, FailureMode.POWER_CUT, FenceBehavior.OFF, 6000);
    }

    static List<Metric> measurePowerCutWithFenceAgent(Benchmark.Plan plan) {
        return measure(plan, FailureMode.POWER_CUT, FenceBehavior.WORKS, 2000);
    }

    static List<Metric> measureProcessKill(Benchmark.Plan plan) {
        return measure(plan, FailureMode.ALL_PROCESSES_KILLED, FenceBehavior.OFF, 5000);
    }

    static List<Metric> measureProcessKillWithFenceAgent(Benchmark.Plan plan) {
        return measure(plan, FailureMode.ALL_PROCESSES_KILLED, FenceBehavior.WORKS, 1000);
    }

    private static List<Metric> measure(
            Benchmark.Plan plan,
            FailureMode mode,
            FenceBehavior fenceBehavior,
            double targetMillis) {
        var description =
                mode.description
                        + (fenceBehavior == FenceBehavior.OFF
                                ? ", no fence agent"
                                : ", fence agent");
        var leaderTimes = new ArrayList<Double>();
        var followerTimes = new ArrayList<Double>();
        try (var testbed =
                RestartTestbed.start(
                        RestartTestbed.options().withFenceAgents(fenceBehavior), plan.progress())) {
            testbed.createVm();
            while (followerTimes.size() < plan.runs()) {
                measureRestart(testbed, plan, mode, description, false, followerTimes);
            }
            while (leaderTimes.size() < plan.runs()) {
                testbed.makeLeaderAndOldest(testbed.qemu().node());
                measureRestart(testbed, plan, mode, description, true, leaderTimes);
            }
        }
        var followerMetric =
                Metric.of(description + " -> QEMU started", "ms", followerTimes, targetMillis);
        return List.of(
                followerMetric,
                Metric.of(
                        description + ", it led the journal",
                        "ms",
                        leaderTimes,
                        (followerTimes.isEmpty() ? targetMillis : followerMetric.median())
                                + ELECTION_ALLOWANCE_MILLIS));
    }

    /**
     * Makes the VM's server fail once, and records the restart time only if that server's Raft role
     * matches {@code expectLeader}. A server that is leader by chance does not count as a leader
     * measurement, because it might not host Pekko's shard coordinator, whose loss those
     * measurements must include.
     */
    private static void measureRestart(
            RestartTestbed testbed,
            Benchmark.Plan plan,
            FailureMode mode,
            String description,
            boolean expectLeader,
            List<Double> times) {
        testbed.awaitStable();
        var oldQemu = testbed.qemu();
        var failedServer = oldQemu.node();
        var isLeader = testbed.raftLeader().equals(failedServer);
        var millis = testbed.millisUntilReplaced(oldQemu, mode.inject(testbed.lab(), failedServer));
        if (isLeader == expectLeader) {
            times.add(millis);
        }
        plan.progress()
                .report(
                        String.format(
                                Locale.ROOT,
                                "%s: %s%s, %.0f ms",
                                description,
                                failedServer,
                                isLeader ? " (Raft leader)" : "",
                                millis));
        // This also powers the server on if the fence agent has powered it off.
        testbed.lab().start(failedServer);
    }

    /** Measures the downtime that a client sees, including the guest's boot time. */
    static List<Metric> measureClientDowntime(Benchmark.Plan plan) {
        var downtimes = new ArrayList<Double>();
        try (var testbed = RestartTestbed.start(RestartTestbed.options(), plan.progress())) {
            var guest = testbed.lab().createVm(TestVm.of(RestartTestbed.VM_NAME));
            for (int run = 1; run <= plan.runs(); run++) {
                testbed.awaitStable();
                try (var client = new EchoClient(guest.address())) {
                    client.start();
                    testbed.await("a reply", () -> client.stats().replyCount() > 0);
                    var failedServer = testbed.qemu().node();
                    client.markFault(testbed.lab().cutPower(failedServer));
                    testbed.await(
                            "a reply", () -> client.stats().firstReplyAfterFault().isPresent());
                    var statistics = client.stats();
                    var downtime =
                            Duration.between(
                                    statistics.lastReplyBeforeFault().orElseThrow(),
                                    statistics.firstReplyAfterFault().orElseThrow());
                    downtimes.add(downtime.toNanos() / 1e6);
                    plan.progress()
                            .report("downtime seen by the client: " + downtime.toMillis() + " ms");
                    testbed.lab().start(failedServer);
                }
            }
        }
        return List.of(
                Metric.of(
                        "power cut, as a client of the guest sees it (boot included)",
                        "ms",
                        downtimes));
    }
}
