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
 * on its standard input, which names one of its {@link Reading}s, and ends when there is no more
 * input.
 */
public final class SimulatedNode {
    /** What a node can say of itself. */
    enum Reading {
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
        Thread.ofPlatform().daemon().name("questions").start(SimulatedNode::answer);
        NODE.complete(
                RunningNode.start(
                        NodeSettings.load(Path.of(arguments[0])),
                        settings -> {
                            var simulated =
                                    new SimulatedHypervisor(
                                            settings.dataDir().resolve("simulated"));
                            return new Machine(
                                    new Hypervisor(simulated, new NoPairs(), simulated),
                                    NoUplinks::new);
                        }));
        NODE.join().awaitEnd();
    }

    private static String take(Reading reading) {
        return switch (reading) {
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
                            ? NODE.join().decided().stream()
                                    .map(VmName::value)
                                    .collect(Collectors.joining(" "))
                            : "";
        };
    }

    private static void answer() {
        try (var questions =
                new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (var line = questions.readLine(); line != null; line = questions.readLine()) {
                System.out.println(line + " " + take(Reading.valueOf(line)));
            }
        } catch (java.io.IOException e) {
            // The process that started this one has ended.
        }
        Runtime.getRuntime().halt(0);
    }
}
