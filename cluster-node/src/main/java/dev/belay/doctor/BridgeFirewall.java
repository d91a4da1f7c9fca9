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
record BridgeFirewall(Supplier<Set<String>> bridges) implements Check {
    private static final String ABOUT = "firewall";

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        if (!ServerFirewall.isShown()) {
            return List.of();
        }
        var rules = ServerFirewall.look();
        return rules.ok()
                ? judge(rules.output(), bridges.get())
                : List.of(
                        Finding.unknown(
                                ABOUT,
                                "The firewall filters VM traffic, but its rules cannot be listed: %s."
                                        .formatted(rules.complaint()),
                                "Run as root."));
    }

    /**
     * @param rules as nft lists them
     */
    static List<Finding> judge(String rules, Set<String> bridges) {
        return ForwardRules.dropping(rules, bridges).stream().map(BridgeFirewall::dropped).toList();
    }

    private static Finding dropped(String table) {
        return Finding.bad(
                ABOUT,
                "The firewall drops bridged traffic (table %s in nft list ruleset), so clients cannot reach VMs on this server."
                        .formatted(table),
                "If Docker added these rules, run: systemctl enable --now belay-docker-firewall (see "
                        + Manual.page("docker.md")
                        + "). Otherwise allow bridged traffic, or exempt it from filtering: sysctl net.bridge.bridge-nf-call-iptables=0");
    }
}
