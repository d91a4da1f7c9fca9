package dev.belay.config;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Reports an error if this node's host name resolves to a loopback address, which other machines
 * cannot reach. The mistake is common, because Debian's installer maps the host name to 127.0.1.1
 * in /etc/hosts. A cluster in which all nodes use loopback addresses is accepted.
 *
 * @param lookup resolves a name; returns empty if the name is unknown or the lookup times out
 */
record NameResolutionCheck(Function<String, Optional<InetAddress>> lookup) {
    /**
     * Long enough for a lookup in /etc/hosts. A slow DNS lookup must not delay the node's startup.
     */
    private static final Duration LOOKUP_TIMEOUT = Duration.ofMillis(200);

    static Optional<InetAddress> resolveWithTimeout(String name) {
        return CompletableFuture.supplyAsync(() -> resolve(name), Thread::startVirtualThread)
                .completeOnTimeout(
                        Optional.empty(), LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    private static Optional<InetAddress> resolve(String name) {
        try {
            return Optional.of(InetAddress.getByName(name));
        } catch (UnknownHostException _) {
            return Optional.empty();
        }
    }

    Optional<String> findProblem(NodeDirectory nodeDirectory) {
        var self = nodeDirectory.selfNode();
        if (nodeDirectory.nodes().size() == 1 || hasLiteralIp(self) || !resolvesToLoopback(self)) {
            return Optional.empty();
        }
        boolean isSingleMachineCluster =
                nodeDirectory.nodes().stream().allMatch(this::resolvesToLoopback);
        return isSingleMachineCluster
                ? Optional.empty()
                : Optional.of(
                        "%s resolves to %s on this machine, which other nodes cannot reach. Use the node's address on the cluster network, or fix /etc/hosts"
                                .formatted(
                                        self.address(),
                                        lookup.apply(self.address())
                                                .map(InetAddress::getHostAddress)
                                                .orElse("a loopback address")));
    }

    private static boolean hasLiteralIp(Node node) {
        return HostAddress.isIp(node.address());
    }

    private boolean resolvesToLoopback(Node node) {
        return hasLiteralIp(node)
                ? HostAddress.isLoopback(node.address())
                : lookup.apply(node.address()).filter(InetAddress::isLoopbackAddress).isPresent();
    }
}
