package dev.belay.qemu.network;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Analyzes a firewall's forward chains, which filter the bridged traffic between VMs and their
 * clients.
 *
 * <p>To avoid false alarms, every accept rule is assumed to let VM traffic pass, unless it matches
 * on connection state, on ICMP, or only on interfaces other than the VMs' bridges.
 */
public final class ForwardRules {
    private static final Pattern TABLE = Pattern.compile("^table (ip|inet) (\\S+) \\{");
    private static final Pattern CHAIN = Pattern.compile("^\\s*chain (\\S+) \\{");
    private static final Pattern JUMP_TARGET = Pattern.compile("\\b(?:jump|goto) (\\S+)");
    private static final Pattern INTERFACE_NAME =
            Pattern.compile("\\b[io]ifname (?:!= )?\"([^\"]+)\"");
    private static final Pattern CONNTRACK_OR_ICMP =
            Pattern.compile("\\bct (state|status)\\b|\\bicmp");
    private static final Pattern UNCONDITIONAL_DROP =
            Pattern.compile("^(counter packets \\d+ bytes \\d+ )?(drop|reject\\b.*)$");

    private final Set<String> bridges;
    private final Map<String, List<String>> rulesByChain = new HashMap<>();

    private ForwardRules(Set<String> bridges) {
        this.bridges = bridges;
    }

    /**
     * Returns the tables that block traffic between a VM and its clients.
     *
     * @param ruleset the output of {@code nft list ruleset}
     * @param bridges the bridges that connect VMs to clients
     */
    public static List<String> findBlockingTables(String ruleset, Set<String> bridges) {
        var blockingTables = new ArrayList<String>();
        var tableRules = new ForwardRules(bridges);
        var tableName = "";
        var chain = "";
        for (var line : ruleset.lines().toList()) {
            var chainMatcher = CHAIN.matcher(line);
            if (line.startsWith("table ")) {
                var tableMatcher = TABLE.matcher(line);
                tableName =
                        tableMatcher.find()
                                ? tableMatcher.group(1) + " " + tableMatcher.group(2)
                                : "";
                tableRules = new ForwardRules(bridges);
            } else if (line.startsWith("}")) {
                if (!tableName.isEmpty() && tableRules.blocksVmTraffic()) {
                    blockingTables.add(tableName);
                }
            } else if (chainMatcher.find()) {
                chain = chainMatcher.group(1);
            } else {
                tableRules
                        .rulesByChain
                        .computeIfAbsent(chain, _ -> new ArrayList<>())
                        .add(line.strip());
            }
        }
        return blockingTables;
    }

    private boolean blocksVmTraffic() {
        return rulesByChain.entrySet().stream()
                .filter(chain -> chain.getValue().stream().anyMatch(ForwardRules::isForwardHook))
                .map(Map.Entry::getKey)
                .anyMatch(this::blocksVmTraffic);
    }

    private static boolean isForwardHook(String rule) {
        return rule.contains("hook forward");
    }

    private boolean blocksVmTraffic(String baseChain) {
        var rules = reachableRules(baseChain);
        return rules.stream().noneMatch(this::mayAcceptVmTraffic)
                && rules.stream()
                        .anyMatch(rule ->
                                UNCONDITIONAL_DROP.matcher(rule).matches()
                                        || (isForwardHook(rule) && rule.contains("policy drop")));
    }

    private List<String> reachableRules(String baseChain) {
        var rules = new ArrayList<String>();
        var visitedChains = new HashSet<String>();
        var pendingChains = new ArrayList<>(List.of(baseChain));
        while (!pendingChains.isEmpty()) {
            var chain = pendingChains.removeLast();
            if (visitedChains.add(chain)) {
                for (var rule : rulesByChain.getOrDefault(chain, List.of())) {
                    rules.add(rule);
                    JUMP_TARGET
                            .matcher(rule)
                            .results()
                            .forEach(match -> pendingChains.add(match.group(1)));
                }
            }
        }
        return rules;
    }

    private boolean mayAcceptVmTraffic(String rule) {
        if (isForwardHook(rule)
                || !rule.contains("accept")
                || CONNTRACK_OR_ICMP.matcher(rule).find()) {
            return false;
        }
        var interfaceNames =
                INTERFACE_NAME.matcher(rule).results().map(match -> match.group(1)).toList();
        return interfaceNames.isEmpty() || interfaceNames.stream().anyMatch(this::matchesBridge);
    }

    private boolean matchesBridge(String interfacePattern) {
        return interfacePattern.endsWith("*")
                ? bridges.stream()
                        .anyMatch(bridge ->
                                bridge.startsWith(
                                        interfacePattern.substring(
                                                0, interfacePattern.length() - 1)))
                : bridges.contains(interfacePattern);
    }
}
