package dev.belay.bench.scale;

import com.sun.management.ThreadMXBean;
import dev.belay.config.NodeSettings;
import dev.belay.model.VmName;
import dev.belay.node.Machine;
import dev.belay.node.RunningNode;
import dev.belay.replica.Hypervisor;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * Runs a real Belay node with a simulated hypervisor. Each line on standard input requests a {@link
 * Statistic}, whose value the node prints. The node exits at the end of the input.
 */
public final class SimulatedNode {
    enum Statistic {
        USED_HEAP_BYTES("HEAP"),
        /**
         * The total number of bytes allocated. Unlike CPU time, this measure of work is independent
         * of the host's load.
         */
        ALLOCATED_BYTES("ALLOCATED"),
        /** The space-separated names of the VMs whose supervisors run on this node. */
        COORDINATED_VMS("DECIDED");

        private final String queryKeyword;

        Statistic(String queryKeyword) {
            this.queryKeyword = queryKeyword;
        }

        static Statistic parse(String text) {
            return Arrays.stream(values())
                    .filter(statistic -> statistic.queryKeyword.equals(text))
                    .findFirst()
                    .orElseThrow(
                            () -> new IllegalArgumentException("Unknown statistic '" + text + "'"));
        }

        @Override
        public String toString() {
            return queryKeyword;
        }
    }

    private static final CompletableFuture<RunningNode> NODE = new CompletableFuture<>();

    private SimulatedNode() {}

    /** Starts the node. The only argument is the path of its configuration file. */
    public static void main(String[] arguments) throws Exception {
        Thread.ofPlatform().daemon().name("questions").start(SimulatedNode::serveQueries);
        NODE.complete(
                RunningNode.start(
                        NodeSettings.load(Path.of(arguments[0])),
                        (settings, _) -> {
                            var hypervisor =
                                    new SimulatedHypervisor(
                                            settings.dataDir().resolve("simulated"));
                            return new Machine(
                                    new Hypervisor(
                                            hypervisor, new UnsupportedReplication(), hypervisor),
                                    NoUplinks::new);
                        }));
        NODE.join().awaitTermination();
    }

    private static String measure(Statistic statistic) {
        return switch (statistic) {
            case USED_HEAP_BYTES -> {
                System.gc();
                yield "" + ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
            }
            case ALLOCATED_BYTES ->
                    ""
                            + ((ThreadMXBean) ManagementFactory.getThreadMXBean())
                                    .getTotalThreadAllocatedBytes();
            case COORDINATED_VMS ->
                    NODE.isDone()
                            ? NODE.join().coordinatedVms().stream()
                                    .map(VmName::value)
                                    .collect(Collectors.joining(" "))
                            : "";
        };
    }

    private static void serveQueries() {
        try (var input =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (var line = input.readLine(); line != null; line = input.readLine()) {
                System.out.println(line + " " + measure(Statistic.parse(line)));
            }
        } catch (java.io.IOException e) {
            // The parent process has exited.
        }
        Runtime.getRuntime().halt(0);
    }
}
