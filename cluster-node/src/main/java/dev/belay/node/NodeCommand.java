package dev.belay.node;

import dev.belay.config.InvalidConfigException;
import dev.belay.config.Manual;
import dev.belay.config.NodeSettings;
import dev.belay.config.NodeStartupException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.slf4j.bridge.SLF4JBridgeHandler;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements {@code belay node}, which runs a node in the foreground until it is stopped. */
@Command(
        name = "node",
        mixinStandardHelpOptions = true,
        description = {
            "Run this machine's node (server or witness) in the foreground.",
            "SIGTERM stops the node. Its VMs may pause until the node restarts and reattaches to them, or until they fail over.",
            "Exit codes: 1 failed to start, 78 invalid configuration (fix it first), 3 cluster log failure or out of memory (restart the node),",
            "4 the data directory is empty but this node has voted before (see 'belay server readmit'),",
            "5 evicted from the cluster or lost quorum (restart the node)."
        })
public final class NodeCommand implements Callable<Integer> {
    public static final String DEFAULT_CONFIG = "/etc/belay/belay.conf";

    private static final int EXIT_FAILURE = 1;

    /**
     * EX_CONFIG from sysexits.h. A service manager should not restart the node until the
     * configuration is fixed.
     */
    private static final int EXIT_INVALID_CONFIG = 78;

    @Option(
            names = {"-c", "--config"},
            paramLabel = "FILE",
            defaultValue = DEFAULT_CONFIG,
            description =
                    "Node configuration file; default: ${DEFAULT-VALUE}. For all settings, see ${sys:belay.docs:-docs}/configuration.md")
    private Path configFile = Path.of(DEFAULT_CONFIG);

    @Override
    public Integer call() {
        return run(configFile);
    }

    /** Runs the node until it terminates, and returns the exit code. */
    public static int run(Path configFile) {
        // Route gRPC's logging through SLF4J. By default, gRPC logs to standard error, which can
        // block the calling thread.
        SLF4JBridgeHandler.removeHandlersForRootLogger();
        SLF4JBridgeHandler.install();
        try {
            RunningNode.start(NodeSettings.load(configFile)).awaitTermination();
            return 0;
        } catch (InvalidConfigException e) {
            System.err.println("belay node: " + e.getMessage());
            System.err.println(
                    "For all settings, see %s.".formatted(Manual.pagePath("configuration.md")));
            return e.isTransient() ? EXIT_FAILURE : EXIT_INVALID_CONFIG;
        } catch (NodeStartupException e) {
            System.err.println("belay node: " + e.getMessage());
            return EXIT_FAILURE;
        } catch (RuntimeException | Error e) {
            // The JVM would not print this exception, because Ratis replaces the uncaught exception
            // handler.
            System.err.println("belay node: Unexpected error during startup:");
            e.printStackTrace();
            return EXIT_FAILURE;
        }
    }
}
