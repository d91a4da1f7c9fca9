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
 * What this server's firewall does to its VMs. It sees what bridges forward only where the kernel
 * is told to show it, as Docker does.
 */
public final class ServerFirewall {
    /** To print thousands of rules takes a while; the look may cost a hundredth of a processor. */
    private static final int REFRESH_INTERVAL_FACTOR = 100;

    private static final Duration NFT_TIMEOUT = Duration.ofSeconds(5);
    private static final Path BRIDGE_NETFILTER_SYSCTL = Path.of("/proc/sys/net/bridge/bridge-nf-call-iptables");
    private static final ServerFirewall INSTANCE = new ServerFirewall();

    private String rules = "";

    /** What these rules drop, by the bridges of a VM: each VM asks every second. */
    private final Map<Set<String>, List<String>> blockingTablesByBridges = new HashMap<>();

    private long nextRefreshNanos = System.nanoTime();

    private ServerFirewall() {}

    /** Blocks shortly. */
    static Optional<String> findProblem(Set<String> bridges) {
        return filtersBridgedTraffic()
                ? INSTANCE.blockingTables(bridges).stream()
                        .findFirst()
                        .map(table ->
                                "its server's firewall drops traffic between the VM and its clients (table %s). For the fix, run belay doctor on that server"
                                        .formatted(table))
                : Optional.empty();
    }

    /** Whether rules for IPv4 see what bridges forward. */
    public static boolean filtersBridgedTraffic() {
        try {
            return Files.readString(BRIDGE_NETFILTER_SYSCTL).strip().equals("1");
        } catch (IOException _) {
            return false;
        }
    }

    /** Blocks. */
    public static Tool.Result listRuleset() {
        return Tool.run(NFT_TIMEOUT, List.of("nft", "list", "ruleset"));
    }

    /** By the rules that were last seen; nothing where they cannot be seen. */
    private synchronized List<String> blockingTables(Set<String> bridges) {
        long startNanos = System.nanoTime();
        if (startNanos - nextRefreshNanos >= 0) {
            var result = listRuleset();
            rules = result.isSuccess() ? result.output() : "";
            blockingTablesByBridges.clear();
            nextRefreshNanos = startNanos + REFRESH_INTERVAL_FACTOR * (System.nanoTime() - startNanos);
        }
        return blockingTablesByBridges.computeIfAbsent(bridges, key -> ForwardRules.findBlockingTables(rules, key));
    }
}
