package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Measures one size of cluster for {@code bench scale --servers}, with real nodes and one VM. */
final class ClusterSizeBenchmark {
    /** Lets the JIT compiler finish most of its work. */
    private static final Duration WARM_UP = Duration.ofSeconds(60);

    private static final Duration ELECTION_WINDOW = Duration.ofSeconds(6);
    private static final int COMMAND_RUNS = 5;
    private static final int SERVERS_LOST_AT_ONCE = 3;

    /**
     * The parameters of a measurement.
     *
     * @param checkout the build to measure
     * @param endurance if present, how long the cluster rests before it also suffers large outages
     */
    record Plan(
            String label,
            Path checkout,
            int servers,
            Duration idleTime,
            int failovers,
            Optional<Duration> endurance) {}

    private final Plan plan;
    private final LabOptions options;
    private final LabOptions.ProgressListener progress;
    private final List<Metric> metrics = new ArrayList<>();

    ClusterSizeBenchmark(Plan plan, LabOptions.ProgressListener progress) {
        this.plan = plan;
        this.progress = progress;
        var own = RestartTestbed.options(plan.servers(), 0);
        options =
                plan.checkout().equals(ownCheckout())
                        ? own
                        : LastRelease.withNodesFrom(plan.checkout(), own);
    }

    static Path ownCheckout() {
        return Path.of(System.getProperty("belay.root", "."));
    }

    List<Metric> measure() {
        var startedAt = TimeMark.now();
        try (var testbed = RestartTestbed.start(options, progress)) {
            var lab = testbed.lab();
            add("time to form", "s", seconds(startedAt));
            testbed.createVm();
            var restingSince = TimeMark.now();
            long firstEvent = HealthyClusterBenchmark.nextEventOffset(lab);
            RestartTestbed.sleep(WARM_UP);
            measureIdle(lab, "");
            add(
                    "belay vm list",
                    "ms",
                    Stream.generate(() -> listMillis(lab)).limit(COMMAND_RUNS).toList());
            plan.endurance()
                    .ifPresent(rest -> {
                        RestartTestbed.sleep(
                                rest.minus(restingSince.elapsed()).minus(plan.idleTime()));
                        measureIdle(lab, " after %d min".formatted(rest.toMinutes()));
                    });
            add(
                    "suspicions at rest",
                    "events",
                    HealthyClusterBenchmark.countEvents(lab, firstEvent, "ServerSuspected"));
            addRestarts(lab, "process restarts");
            add(
                    "failover after a power cut",
                    "ms",
                    Stream.generate(() -> failoverMillis(testbed, 1))
                            .limit(plan.failovers())
                            .toList());
            measureLeaderLoss(testbed);
            if (plan.endurance().isPresent()) {
                measureOutages(testbed);
            }
        }
        return metrics;
    }

    private void measureIdle(Lab lab, String when) {
        var pids = lab.nodes().stream().map(lab::nodeProcessId).toList();
        var cpu = startMeter(pids, pid -> 100 * HealthyClusterBenchmark.cpuSeconds(pid));
        var packets = startMeter(pids, ClusterSizeBenchmark::sentPackets);
        RestartTestbed.sleep(plan.idleTime());
        add("idle CPU per node" + when, "%", cpu.get());
        add("messages (IP packets) sent per node" + when, "/s", packets.get());
        add(
                "resident memory per node" + when,
                "MiB",
                pids.stream().map(HealthyClusterBenchmark::residentMib).toList());
        add(
                "the same without mapped files" + when,
                "MiB",
                pids.stream()
                        .map(pid -> HealthyClusterBenchmark.memoryMib(pid, "RssAnon:"))
                        .toList());
    }

    /** Returns a supplier of each counter's growth per second from now on. */
    static Supplier<List<Double>> startMeter(List<Long> pids, Function<Long, Double> counter) {
        var startedAt = TimeMark.now();
        var initial = pids.stream().map(counter).toList();
        return () ->
                IntStream.range(0, pids.size())
                        .mapToObj(i ->
                                (counter.apply(pids.get(i)) - initial.get(i)) / seconds(startedAt))
                        .toList();
    }

    private static double sentPackets(long pid) {
        var rows =
                HealthyClusterBenchmark.readFile("/proc/" + pid + "/net/snmp")
                        .lines()
                        .map(line -> List.of(line.split(" ", -1)))
                        .toList();
        return Double.parseDouble(rows.get(1).get(rows.getFirst().indexOf("OutRequests")));
    }

    private double listMillis(Lab lab) {
        var startedAt = TimeMark.now();
        try {
            var command =
                    new ProcessBuilder(
                                    plan.checkout().resolve("belay").toString(),
                                    "vm",
                                    "list",
                                    "--lab",
                                    lab.name())
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .redirectError(ProcessBuilder.Redirect.INHERIT)
                            .start();
            if (command.onExit().join().exitValue() != 0) {
                throw new LabException("belay vm list failed");
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return 1000 * seconds(startedAt);
    }

    /** Cuts the power of the VM's server, and of the last servers, which do not vote. */
    private double failoverMillis(RestartTestbed testbed, int serverCount) {
        var lab = testbed.lab();
        restore(testbed);
        var qemu = testbed.qemu();
        var victims =
                Stream.concat(Stream.of(qemu.node()), lab.servers().reversed().stream())
                        .distinct()
                        .limit(serverCount)
                        .toList();
        var cuts =
                victims.stream()
                        .gather(Gatherers.mapConcurrent(serverCount, lab::cutPower))
                        .sorted()
                        .toList();
        progress.report(
                "cut the power of %s within %d ms"
                        .formatted(
                                victims,
                                Duration.between(cuts.getFirst(), cuts.getLast()).toMillis()));
        return testbed.millisUntilReplaced(qemu, cuts.getFirst());
    }

    private void restore(RestartTestbed testbed) {
        testbed.lab().powerOnAll();
        testbed.lab().awaitReady(options.startupTimeout());
        testbed.awaitStable();
    }

    /** The election must end before the other servers' leases do (safety rule 12). */
    private void measureLeaderLoss(RestartTestbed testbed) {
        var lab = testbed.lab();
        restore(testbed);
        long expiriesBefore = countLeaseExpiries(lab);
        long firstEvent = HealthyClusterBenchmark.nextEventOffset(lab);
        lab.cutPower(testbed.raftLeader());
        // Polling any sooner would compete with the election.
        RestartTestbed.sleep(ELECTION_WINDOW);
        testbed.await(
                "the former leader to be fenced",
                () -> HealthyClusterBenchmark.countEvents(lab, firstEvent, "ServerFenced") > 0);
        restore(testbed); // A node logs an expiry only when it has its lease back.
        add(
                "leases that expire when the Raft leader loses power",
                "leases",
                (double) (countLeaseExpiries(lab) - expiriesBefore));
    }

    private static long countLeaseExpiries(Lab lab) {
        return lab.nodes().stream()
                .flatMap(node ->
                        HealthyClusterBenchmark.readFile(lab.logFile(node).toString()).lines())
                .filter(line -> line.endsWith("after it had expired"))
                .count();
    }

    private void measureOutages(RestartTestbed testbed) {
        var lab = testbed.lab();
        add(
                "failover when three servers lose power",
                "ms",
                failoverMillis(testbed, SERVERS_LOST_AT_ONCE));
        addRestarts(lab, "process restarts during the failovers");
        lab.powerOffSwitch();
        lab.nodes().stream().filter(node -> !lab.processIds(node).isEmpty()).forEach(lab::cutPower);
        lab.powerOnSwitch();
        var startedAt = TimeMark.now();
        lab.powerOnAll();
        lab.awaitReady(options.startupTimeout());
        add("time to form after a power cut of all", "s", seconds(startedAt));
        testbed.awaitStable();
        addRestarts(lab, "process restarts after that power cut");
    }

    private void addRestarts(Lab lab, String name) {
        add(
                name,
                "restarts",
                lab.nodes().stream().mapToDouble(node -> lab.processStartCount(node) - 1.0).sum());
    }

    private void add(String name, String unit, double value) {
        add(name, unit, List.of(value));
    }

    private void add(String name, String unit, List<Double> values) {
        var metric = Metric.of(plan.label() + ": " + name, unit, values);
        metrics.add(metric);
        progress.report(
                "%s: %s (at most %s)"
                        .formatted(
                                metric.description(),
                                metric.format(metric.median()),
                                metric.format(metric.max())));
    }

    private static double seconds(TimeMark since) {
        return since.elapsed().toNanos() / 1e9;
    }
}
