package dev.belay.link;

import dev.belay.tunnel.NftTables;
import dev.belay.tunnel.SystemTools;
import dev.belay.tunnel.Tunnel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Installs the rules that send cluster traffic through the prober's routing table. They outlive the
 * node process.
 */
record LinkRouting(SystemTools tools, int probePort, int tunnelPort) {
    /**
     * Also the priority of the rule for it. That follows the tunnel's rules, so that no plaintext
     * bypasses the tunnel.
     */
    private static final int TABLE = 7355;

    private static final String NFT_TABLE = "belay_links";
    private static final int PROBE_PRIORITY = 7350;
    private static final int TUNNEL_PRIORITY = 7351;
    private static final Pattern PEER_ROUTE =
            Pattern.compile("(?m)^(\\S+) via (\\S+) .*src (\\S+)");
    private static final Pattern LOCAL_ROUTE =
            Pattern.compile("(?m)^local (\\S+) dev lo .*metric " + TABLE + "\\b");

    private List<String> rules() {
        return List.of(
                "pref %d ipproto 17 dport %d lookup main".formatted(PROBE_PRIORITY, probePort),
                // Without a route, a probe would otherwise take another link.
                "pref %d ipproto 17 dport %d unreachable".formatted(PROBE_PRIORITY, probePort),
                "pref %1$d fwmark %2$d lookup %2$d".formatted(TUNNEL_PRIORITY, TABLE),
                "pref %d fwmark %d lookup main".formatted(TUNNEL_PRIORITY, TABLE),
                "pref %1$d ipproto 17 sport %2$d dport %2$d lookup %3$d"
                        .formatted(TUNNEL_PRIORITY, tunnelPort, TABLE),
                "pref %1$d lookup %1$d".formatted(TABLE));
    }

    /** Adds whatever is missing. With {@code protocol kernel}, systemd-networkd leaves it alone. */
    void install(LinkPlan plan) throws IOException {
        var commands =
                new ArrayList<>(
                        rules().stream().map("rule add %s protocol kernel"::formatted).toList());
        // A network manager may remove the node's address while the main link has no carrier.
        commands.add("route replace " + localRoute(plan.ownAddress()));
        commands.add("rule show");
        var output = run(commands);
        if (!Stream.of(PROBE_PRIORITY, TUNNEL_PRIORITY, TABLE)
                .allMatch(priority -> output.contains(priority + ":"))) {
            throw new IOException(
                    "cannot add routing rules: " + output.lines().findFirst().orElse(""));
        }
    }

    /**
     * wireguard-go replies through the NIC on which it last heard a peer, whatever the routes say.
     * Marking a packet makes the kernel route it again. Kernel WireGuard has no user ID, and needs
     * no mark.
     *
     * @return the problem, if the packets cannot be marked
     */
    Optional<String> rerouteUserspaceTunnel() {
        if (hasNftTable()) {
            return Optional.empty();
        }
        var result =
                tools.run(
                        "table inet %1$s { chain out { type route hook output priority -150; udp sport %2$d udp dport %2$d meta skuid 0 meta mark set %3$d; }; }\n"
                                .formatted(NFT_TABLE, tunnelPort, TABLE),
                        List.of("nft", "-f", "-"));
        return result.ok() || !Tunnel.isInUserspace()
                ? Optional.empty()
                : Optional.of(
                        "Traffic that wireguard-go encrypts may stay on a failed link, because nft failed: %s."
                                .formatted(result.output().lines().findFirst().orElse("")));
    }

    private static boolean hasNftTable() {
        try {
            return NftTables.exists(NFT_TABLE);
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Removes what the plan does not need. Routes that it still has stay, because they may be in
     * use.
     */
    void removeObsolete(LinkPlan plan) {
        var commands = new ArrayList<String>();
        var output = run(List.of("route show table local", "route show table " + TABLE));
        PEER_ROUTE
                .matcher(output)
                .results()
                .filter(route ->
                        plan.route(route.group(1), route.group(2)).isEmpty()
                                || !route.group(3).equals(plan.ownAddress()))
                .forEach(route ->
                        commands.add("route del %s table %d".formatted(route.group(1), TABLE)));
        LOCAL_ROUTE
                .matcher(output)
                .results()
                .filter(route -> !route.group(1).equals(plan.ownAddress()))
                .forEach(route -> commands.add("route del " + localRoute(route.group(1))));
        if (plan.equals(LinkPlan.NONE)) {
            if (hasNftTable()) {
                var _ = tools.run("", List.of("nft", "delete", "table", "inet", NFT_TABLE));
            }
            rules().reversed().forEach(rule -> commands.add("rule del " + rule));
        }
        if (!commands.isEmpty()) {
            var _ = run(commands);
        }
    }

    private static String localRoute(String address) {
        return "local %s/32 dev lo table local metric %d protocol kernel".formatted(address, TABLE);
    }

    private String run(List<String> commands) {
        return tools.run(
                        String.join("\n", commands) + "\n",
                        List.of("ip", "-4", "-force", "-batch", "-"))
                .output();
    }
}
