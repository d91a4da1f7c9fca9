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
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * A process with a node whose hypervisor is simulated, and all else is real. It answers each line
 * on its standard input, which names one of its {@link Statistic}s, and ends when there is no more
 * input.
 */
public final class SimulatedNode {
    /** What a node can say of itself. */
    enum Statistic {
        /** What is left of its heap after a collection, in bytes. */
        HEAP,
        /**
         * All that it ever allocated, in bytes: how much it has done, however busy the machine was
         * meanwhile.
         */
        ALLOCATED,
        /** The VMs about which it decides, between blanks. */
        DECIDED
    }

    private static final CompletableFuture<RunningNode> NODE = new CompletableFuture<>();

    private SimulatedNode() {}

    /**
     * @param arguments the node's configuration
     */
    public static void main(String[] arguments) throws Exception {
        Thread.ofPlatform().daemon().name("questions").start(SimulatedNode::serveQueries);
        NODE.complete(
                RunningNode.start(
                        NodeSettings.load(Path.of(arguments[0])),
                        settings -> {
                            var hypervisor =
                                    new SimulatedHypervisor(
                                            settings.dataDir().resolve("simulated"));
                            return new Machine(
                                    new Hypervisor(hypervisor, new UnsupportedReplication(), hypervisor),
                                    NoUplinks::new);
                        }));
        NODE.join().awaitTermination();
    }

    private static String measure(Statistic statistic) {
        return switch (statistic) {
            case HEAP -> {
                System.gc();
                yield "" + ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
            }
            case ALLOCATED ->
                    ""
                            + ((ThreadMXBean) ManagementFactory.getThreadMXBean())
                                    .getTotalThreadAllocatedBytes();
            case DECIDED ->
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
                System.out.println(line + " " + measure(Statistic.valueOf(line)));
            }
        } catch (java.io.IOException e) {
            // The process that started this one has ended.
        }
        Runtime.getRuntime().halt(0);
    }
}
