package dev.belay.doctor;

import dev.belay.config.Manual;
import dev.belay.qemu.network.ForwardRules;
import dev.belay.qemu.network.ServerFirewall;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Checks whether the firewall drops traffic between VMs and their clients. The firewall sees
 * bridged traffic only if bridge netfilter is enabled, for example by Docker.
 *
 * @param bridges supplies the client-facing bridges; called only if there are rules to evaluate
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
        var ruleset = ServerFirewall.listRuleset();
        return ruleset.isSuccess()
                ? evaluateRules(ruleset.output(), bridges.get())
                : List.of(
                        Finding.unknown(
                                SUBJECT,
                                "The firewall filters VM traffic, but its rules cannot be listed: %s."
                                        .formatted(ruleset.errorMessage()),
                                "Run as root."));
    }

    /** Returns a finding for each nftables table that drops traffic on the bridges. */
    static List<Finding> evaluateRules(String rules, Set<String> bridges) {
        return ForwardRules.findBlockingTables(rules, bridges).stream()
                .map(BridgeFirewallCheck::droppedTrafficFinding)
                .toList();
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
