package dev.belay.bench.scale;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** Measures what a cluster with so many VMs costs, and how long its work takes. */
public final class ScaleMeasurement {
    /** At most so many VMs run; all others are stopped. */
    private static final int MAX_RUNNING_VMS = 200;

    /** After this long all that the last step began is over. */
    private static final Duration SETTLE_TIME = Duration.ofSeconds(10);

    private static final double MIB = 1024 * 1024;

    /**
     * @param idleTime how long the cluster is watched while nothing happens
     * @param settings of every node, by their keys
     * @param progress told of each step
     */
    public record Plan(
            int vms, Duration idleTime, Map<String, Object> settings, Consumer<String> progress) {}

    /**
     * @param runningVms how many of the VMs ran; the others were stopped
     * @param witnessCpuPercent how much of a core the witness takes at rest, in percent
     * @param serverCpuPercent the same of the dearer server
     * @param heapMiB the witness's heap after a collection
     * @param createTime how long the creation of one VM takes
     * @param listTime how long a list of all VMs takes
     * @param witnessRestartTime how long the witness's process takes to start anew and be ready
     * @param entityRecoveryTime the time from the end of that process until each VM that runs has its decider
     *     again
     * @param affectedVms how many VMs ran on the server that died
     * @param placementTime the time from the proof that it is dead until each of these may run elsewhere
     */
    public record Costs(
            int vms,
            int runningVms,
            double witnessCpuPercent,
            double serverCpuPercent,
            double heapMiB,
            Duration createTime,
            Duration listTime,
            Duration witnessRestartTime,
            Duration entityRecoveryTime,
            int affectedVms,
            Duration placementTime) {}

    private record Restart(Duration timeToReady, Duration entityRecoveryTime) {}

    private record Failover(int vms, Duration placementTime) {}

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
        int runningVms = Math.min(MAX_RUNNING_VMS, plan.vms());
        plan.progress().accept("creating %d VMs".formatted(plan.vms()));
        var createTime =
                measureDuration(
                                () -> {
                                    vms.create(plan.vms() - runningVms, false);
                                    vms.create(runningVms, true);
                                })
                        .dividedBy(plan.vms());
        SimulatedCluster.sleep(SETTLE_TIME);
        plan.progress().accept("... idling for %d s".formatted(plan.idleTime().toSeconds()));
        var cpuPercent = measureIdleCpuPercent();
        double heapMiB = cluster.node(SimulatedCluster.WITNESS).liveHeapBytes() / MIB;
        var listTime = measureDuration(() -> cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms"));
        plan.progress().accept("... restarting the witness");
        var restart = measureWitnessRestart();
        SimulatedCluster.sleep(SETTLE_TIME);
        plan.progress().accept("... killing a server");
        var failover = measureFailover(SimulatedCluster.SERVERS.getLast());
        return new Costs(
                plan.vms(),
                runningVms,
                cpuPercent.getLast(),
                Math.max(cpuPercent.getFirst(), cpuPercent.get(1)),
                heapMiB,
                createTime,
                listTime,
                restart.timeToReady(),
                restart.entityRecoveryTime(),
                failover.vms(),
                failover.placementTime());
    }

    /** How much of a core each node takes at rest, in percent. */
    private List<Double> measureIdleCpuPercent() {
        var nodes = cluster.nodeNames().stream().map(cluster::node).toList();
        var initialCpuTimes = nodes.stream().map(NodeProcess::cpuTime).toList();
        long startNanos = System.nanoTime();
        SimulatedCluster.sleep(plan.idleTime());
        double elapsedNanos = System.nanoTime() - startNanos;
        return IntStream.range(0, nodes.size())
                .mapToObj(i ->
                        nodes.get(i).cpuTime().minus(initialCpuTimes.get(i)).toNanos() / elapsedNanos * 100)
                .toList();
    }

    private Restart measureWitnessRestart() {
        var runningVms = vms.runningVmNames();
        long startNanos = System.nanoTime();
        cluster.kill(SimulatedCluster.WITNESS);
        cluster.start(SimulatedCluster.WITNESS);
        SimulatedCluster.await("coordinators", () -> cluster.coordinatedVms().containsAll(runningVms));
        var entityRecoveryTime = Duration.ofNanos(System.nanoTime() - startNanos);
        cluster.awaitReady();
        return new Restart(Duration.ofNanos(System.nanoTime() - startNanos), entityRecoveryTime);
    }

    /**
     * Lets a server die, and reads from the journal how long the decisions took: all nodes have the
     * same clock.
     */
    private Failover measureFailover(String server) {
        var unplacedVms = vms.vmNamesOn(server);
        int affectedVms = unplacedVms.size();
        var events = new EventPager(cluster, SimulatedCluster.SERVERS.getFirst());
        events.skipToEnd();
        cluster.kill(server);
        var fencedAt = Instant.MAX;
        var lastPlacedAt = Instant.MIN;
        while (!unplacedVms.isEmpty()) {
            for (var event : events.poll()) {
                var type = event.path("event").path("type").asText();
                var at = Instant.parse(event.path("at").asText());
                if (type.equals("FencingProved")) {
                    fencedAt = at;
                } else if (type.equals("RightGranted")
                        && unplacedVms.remove(event.path("name").asText())) {
                    lastPlacedAt = at;
                }
            }
        }
        return new Failover(affectedVms, affectedVms == 0 ? Duration.ZERO : Duration.between(fencedAt, lastPlacedAt));
    }

    private static Duration measureDuration(Runnable work) {
        long startNanos = System.nanoTime();
        work.run();
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }
}
