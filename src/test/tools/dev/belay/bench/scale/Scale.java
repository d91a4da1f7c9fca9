package dev.belay.bench.scale;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** Measures what a cluster with so many VMs costs, and how long its work takes. */
public final class Scale {
    /** At most so many VMs run; all others are stopped. */
    private static final int MOST_RUNNING = 200;

    /** After this long all that the last step began is over. */
    private static final Duration SETTLING = Duration.ofSeconds(10);

    private static final double MIB = 1024 * 1024;

    /**
     * @param rest how long the cluster is watched while nothing happens
     * @param settings of every node, by their keys
     * @param say told of each step
     */
    public record Plan(
            int vms, Duration rest, Map<String, Object> settings, Consumer<String> say) {}

    /**
     * @param running how many of the VMs ran; the others were stopped
     * @param deciderShare how much of a core the witness takes at rest, in percent
     * @param serverShare the same of the dearer server
     * @param heapMiB the witness's heap after a collection
     * @param create how long the creation of one VM takes
     * @param list how long a list of all VMs takes
     * @param restart how long the witness's process takes to start anew and be ready
     * @param deciders the time from the end of that process until each VM that runs has its decider
     *     again
     * @param lost how many VMs ran on the server that died
     * @param decide the time from the proof that it is dead until each of these may run elsewhere
     */
    public record Costs(
            int vms,
            int running,
            double deciderShare,
            double serverShare,
            double heapMiB,
            Duration create,
            Duration list,
            Duration restart,
            Duration deciders,
            int lost,
            Duration decide) {}

    private record Restart(Duration ready, Duration deciders) {}

    private record Loss(int vms, Duration decide) {}

    private final SimulatedCluster cluster;
    private final SimulatedVms vms;
    private final Plan plan;

    private Scale(SimulatedCluster cluster, Plan plan) {
        this.cluster = cluster;
        this.vms = new SimulatedVms(cluster);
        this.plan = plan;
    }

    public static Costs measure(Plan plan) {
        try (var cluster = SimulatedCluster.start(plan.settings())) {
            return new Scale(cluster, plan).measure();
        }
    }

    private Costs measure() {
        int running = Math.min(MOST_RUNNING, plan.vms());
        plan.say().accept("creating %d VMs".formatted(plan.vms()));
        var create =
                time(
                                () -> {
                                    vms.create(plan.vms() - running, false);
                                    vms.create(running, true);
                                })
                        .dividedBy(plan.vms());
        SimulatedCluster.sleep(SETTLING);
        plan.say().accept("... idling for %d s".formatted(plan.rest().toSeconds()));
        var shares = shares();
        double heap = cluster.node(SimulatedCluster.WITNESS).heap() / MIB;
        var list = time(() -> cluster.get(SimulatedCluster.SERVERS.getFirst(), "vms"));
        plan.say().accept("... restarting the witness");
        var restart = restart();
        SimulatedCluster.sleep(SETTLING);
        plan.say().accept("... killing a server");
        var loss = loss(SimulatedCluster.SERVERS.getLast());
        return new Costs(
                plan.vms(),
                running,
                shares.getLast(),
                Math.max(shares.getFirst(), shares.get(1)),
                heap,
                create,
                list,
                restart.ready(),
                restart.deciders(),
                loss.vms(),
                loss.decide());
    }

    /** How much of a core each node takes at rest, in percent. */
    private List<Double> shares() {
        var nodes = cluster.names().stream().map(cluster::node).toList();
        var before = nodes.stream().map(NodeProcess::processorTime).toList();
        long began = System.nanoTime();
        SimulatedCluster.sleep(plan.rest());
        double passed = System.nanoTime() - began;
        return IntStream.range(0, nodes.size())
                .mapToObj(i ->
                        nodes.get(i).processorTime().minus(before.get(i)).toNanos() / passed * 100)
                .toList();
    }

    private Restart restart() {
        var running = vms.running();
        long began = System.nanoTime();
        cluster.kill(SimulatedCluster.WITNESS);
        cluster.start(SimulatedCluster.WITNESS);
        SimulatedCluster.await("coordinators", () -> cluster.decided().containsAll(running));
        var deciders = Duration.ofNanos(System.nanoTime() - began);
        cluster.awaitReady();
        return new Restart(Duration.ofNanos(System.nanoTime() - began), deciders);
    }

    /**
     * Lets a server die, and reads from the journal how long the decisions took: all nodes have the
     * same clock.
     */
    private Loss loss(String server) {
        var left = vms.on(server);
        int lost = left.size();
        var events = new Events(cluster, SimulatedCluster.SERVERS.getFirst());
        events.skip();
        cluster.kill(server);
        var proved = Instant.MAX;
        var last = Instant.MIN;
        while (!left.isEmpty()) {
            for (var event : events.next()) {
                var type = event.path("event").path("type").asText();
                var at = Instant.parse(event.path("at").asText());
                if (type.equals("FencingProved")) {
                    proved = at;
                } else if (type.equals("RightGranted")
                        && left.remove(event.path("name").asText())) {
                    last = at;
                }
            }
        }
        return new Loss(lost, lost == 0 ? Duration.ZERO : Duration.between(proved, last));
    }

    private static Duration time(Runnable work) {
        long began = System.nanoTime();
        work.run();
        return Duration.ofNanos(System.nanoTime() - began);
    }
}
