package dev.belay.doctor;

import dev.belay.config.Manual;
import dev.belay.qemu.network.ForwardRules;
import dev.belay.qemu.network.ServerFirewall;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Whether this machine's firewall drops what VMs and their clients send each other through a
 * bridge. It sees that only where the kernel is told to show it, as Docker does.
 *
 * @param bridges those that lead to clients; asked when rules are looked at
 */
record BridgeFirewallCheck(Supplier<Set<String>> bridges) implements Check {
    private static final String SUBJECT = "firewall";

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        if (!ServerFirewall.filtersBridgedTraffic()) {
            return List.of();
        }
        var rules = ServerFirewall.listRuleset();
        return rules.isSuccess()
                ? evaluate(rules.output(), bridges.get())
                : List.of(
                        Finding.unknown(
                                SUBJECT,
                                "The firewall filters VM traffic, but its rules cannot be listed: %s."
                                        .formatted(rules.errorMessage()),
                                "Run as root."));
    }

    /**
     * @param rules as nft lists them
     */
    static List<Finding> evaluate(String rules, Set<String> bridges) {
        return ForwardRules.findBlockingTables(rules, bridges).stream().map(BridgeFirewallCheck::droppedTrafficFinding).toList();
    }

    private static Finding droppedTrafficFinding(String table) {
        return Finding.bad(
                SUBJECT,
                "The firewall drops bridged traffic (table %s in nft list ruleset), so clients cannot reach VMs on this server."
                        .formatted(table),
                "If Docker added these rules, run: systemctl enable --now belay-docker-firewall (see "
                        + Manual.pagePath("docker.md")
                        + "). Otherwise allow bridged traffic, or exempt it from filtering: sysctl net.bridge.bridge-nf-call-iptables=0");
    }
}
