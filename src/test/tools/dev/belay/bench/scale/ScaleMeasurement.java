package dev.belay.bench.scale;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * Measures resource usage and response times for a given number of VMs. The simulated cluster has
 * two servers and a witness. The witness runs no VMs, but normally hosts their entities (the actors
 * that supervise them).
 */
public final class ScaleMeasurement {
    private static final int MAX_RUNNING_VMS = 200;

    /** Lets the background work of the previous step finish. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(10);

    private static final double MIB = 1024 * 1024;

    /**
     * The parameters of a run.
     *
     * @param settings configuration overrides for all nodes
     */
    public record Plan(
            int vmCount,
            Duration idleTime,
            Map<String, Object> settings,
            Consumer<String> progress) {}

    /**
     * The results for one VM count. CPU usage is a percentage of one core, measured while the
     * cluster is idle.
     *
     * @param serverCpuPercent the higher CPU usage of the two servers
     * @param heapMiB the witness's heap usage after a garbage collection
     * @param creationTimePerVm the time to create one VM
     * @param listTime the time to list all VMs
     * @param witnessRestartTime the time from killing the witness until it is ready again
     * @param entityRecoveryTime the time from killing the witness until the entities of all running
     *     VMs have restarted
     * @param affectedVmCount the number of VMs on the server that the benchmark kills
     * @param placementTime the time to assign those VMs to another server, once the killed server
     *     is confirmed to be down
     */
    public record Costs(
            int vmCount,
            int runningVmCount,
            double witnessCpuPercent,
            double serverCpuPercent,
            double heapMiB,
            Duration creationTimePerVm,
            Duration listTime,
            Duration witnessRestartTime,
            Duration entityRecoveryTime,
            int affectedVmCount,
            Duration placementTime) {}

    private record Restart(Duration timeToReady, Duration entityRecoveryTime) {}

    private record Failover(int vmCount, Duration placementTime) {}

    private final SimulatedCluster cluster;
    private final SimulatedVms vms;
    private final Plan plan;

    private ScaleMeasurement(SimulatedCluster cluster, Plan plan) {
        this.cluster = cluster;
        this.vms = new SimulatedVms(cluster);
        this.plan = plan;
    }

    public static Costs measure(Plan plan) {
        try (var cluster = SimulatedCluster.start(plan.settings())) {
            return new ScaleMeasurement(cluster, plan).measure();
        }
    }

    private Costs measure() {
        int runningVmCount = Math.min(MAX_RUNNING_VMS, plan.vmCount());
        plan.progress().accept("creating %d VMs".formatted(plan.vmCount()));
        var creationTimePerVm =
                measureDuration(
                                () -> {
                                    vms.create(plan.vmCount() - runningVmCount, false);
                                    vms.create(runningVmCount, true);
                                })
                        .dividedBy(plan.vmCount());
        SimulatedCluster.sleep(SETTLE_TIME);
        plan.progress().accept("... idling for %d s".formatted(plan.idleTime().toSeconds()));
        var cpuPercentPerNode = measureIdleCpuPercent();
        double heapMiB = cluster.node(SimulatedCluster.WITNESS).liveHeapBytes() / MIB;
        var listTime =
                measureDuration(() -> cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms"));
        plan.progress().accept("... restarting the witness");
        var restart = measureWitnessRestart();
        SimulatedCluster.sleep(SETTLE_TIME);
        plan.progress().accept("... killing a server");
        var failover = measureFailover(SimulatedCluster.SERVERS.getLast());
        return new Costs(
                plan.vmCount(),
                runningVmCount,
                cpuPercentPerNode.getLast(),
                Math.max(cpuPercentPerNode.getFirst(), cpuPercentPerNode.get(1)),
                heapMiB,
                creationTimePerVm,
                listTime,
                restart.timeToReady(),
                restart.entityRecoveryTime(),
                failover.vmCount(),
                failover.placementTime());
    }

    /** Returns the CPU usage of the two servers, followed by that of the witness. */
    private List<Double> measureIdleCpuPercent() {
        var nodes = cluster.nodeNames().stream().map(cluster::node).toList();
        var initialCpuTimes = nodes.stream().map(NodeProcess::cpuTime).toList();
        long startNanos = System.nanoTime();
        SimulatedCluster.sleep(plan.idleTime());
        double elapsedNanos = System.nanoTime() - startNanos;
        return IntStream.range(0, nodes.size())
                .mapToObj(i ->
                        nodes.get(i).cpuTime().minus(initialCpuTimes.get(i)).toNanos()
                                / elapsedNanos
                                * 100)
                .toList();
    }

    private Restart measureWitnessRestart() {
        var runningVmNames = vms.runningVmNames();
        long startNanos = System.nanoTime();
        cluster.killNode(SimulatedCluster.WITNESS);
        cluster.startNode(SimulatedCluster.WITNESS);
        SimulatedCluster.await(
                "coordinators",
                () -> cluster.vmsWithRunningSupervisor().containsAll(runningVmNames));
        var entityRecoveryTime = Duration.ofNanos(System.nanoTime() - startNanos);
        cluster.awaitReady();
        return new Restart(Duration.ofNanos(System.nanoTime() - startNanos), entityRecoveryTime);
    }

    /**
     * Kills a server, and measures the time from its fencing until the last of its VMs may start
     * elsewhere (the event "RightGranted"). The event timestamps are comparable, because they all
     * come from this host's clock.
     */
    private Failover measureFailover(String server) {
        var unplacedVms = vms.vmNamesOn(server);
        int affectedVmCount = unplacedVms.size();
        var events = new EventPager(cluster, SimulatedCluster.SERVERS.getFirst());
        events.skipToEnd();
        cluster.killNode(server);
        var fencedAt = Instant.MAX;
        var lastPlacedAt = Instant.MIN;
        while (!unplacedVms.isEmpty()) {
            for (var event : events.poll()) {
                var type = event.path("event").path("type").asString();
                var at = Instant.parse(event.path("at").asString());
                if (type.equals("FencingProved")) {
                    fencedAt = at;
                } else if (type.equals("RightGranted")
                        && unplacedVms.remove(event.path("name").asString())) {
                    lastPlacedAt = at;
                }
            }
        }
        return new Failover(
                affectedVmCount,
                affectedVmCount == 0 ? Duration.ZERO : Duration.between(fencedAt, lastPlacedAt));
    }

    private static Duration measureDuration(Runnable work) {
        long startNanos = System.nanoTime();
        work.run();
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }
}
