package dev.belay.qemu.network;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Detects whether this server's firewall drops VM traffic. The firewall sees bridged traffic only
 * if bridge netfilter is enabled, for example by Docker.
 */
public final class ServerFirewall {
    /**
     * How long the firewall rules are cached, as a multiple of the time that it took to list them.
     * Listing thousands of rules is slow, so this limits the cost to 1% of a CPU.
     */
    private static final int REFRESH_INTERVAL_FACTOR = 100;

    private static final Duration NFT_TIMEOUT = Duration.ofSeconds(5);
    private static final Path BRIDGE_NETFILTER_SYSCTL =
            Path.of("/proc/sys/net/bridge/bridge-nf-call-iptables");
    private static final ServerFirewall INSTANCE = new ServerFirewall();

    private String rules = "";

    /** Caches results for the current rules, because each VM is checked every second. */
    private final Map<Set<String>, List<String>> cachedTablesByBridges = new HashMap<>();

    private long nextRefreshNanos = System.nanoTime();

    private ServerFirewall() {}

    /**
     * Returns a user-facing message if the firewall drops traffic on the bridges. This method
     * blocks briefly.
     */
    static Optional<String> findProblem(Set<String> bridges) {
        return filtersBridgedTraffic()
                ? INSTANCE.tablesDroppingTraffic(bridges).stream()
                        .findFirst()
                        .map(table ->
                                "its server's firewall drops traffic between the VM and its clients (table %s). For the fix, run belay doctor on that server"
                                        .formatted(table))
                : Optional.empty();
    }

    /** Returns whether IPv4 firewall rules apply to bridged traffic. */
    public static boolean filtersBridgedTraffic() {
        try {
            return Files.readString(BRIDGE_NETFILTER_SYSCTL).strip().equals("1");
        } catch (IOException _) {
            return false;
        }
    }

    /** Lists the nftables rules. This method blocks. */
    public static Tool.Result listRuleset() {
        return Tool.run(NFT_TIMEOUT, List.of("nft", "list", "ruleset"));
    }

    /** Returns an empty list if the rules cannot be read. */
    private synchronized List<String> tablesDroppingTraffic(Set<String> bridges) {
        long startNanos = System.nanoTime();
        if (startNanos - nextRefreshNanos >= 0) {
            var result = listRuleset();
            rules = result.isSuccess() ? result.output() : "";
            cachedTablesByBridges.clear();
            nextRefreshNanos =
                    startNanos + REFRESH_INTERVAL_FACTOR * (System.nanoTime() - startNanos);
        }
        return cachedTablesByBridges.computeIfAbsent(
                bridges, key -> ForwardRules.findBlockingTables(rules, key));
    }
}
