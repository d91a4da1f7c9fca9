package dev.belay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.tunnel.TunnelFirewall.Ports;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class TunnelFirewallTest {
    private static final Ports PORTS =
            new Ports(
                    () -> "10.0.0.11",
                    new TreeSet<>(List.of(7355, 7356)),
                    7359,
                    new TreeSet<>(List.of(7350, 7360)));

    private final List<String> rulesetsSentToNft = new ArrayList<>();

    private boolean areRulesInstalled;
    private boolean nftSucceeds = true;
    private String address = "10.0.0.11";

    @Test
    void allowsClusterPortsOnlyThroughTunnel() {
        var firewall = new TunnelFirewall((_, _) -> new SystemTools.Result(true, ""), PORTS);

        assertThat(firewall.buildRules())
                .contains(
                        "iifname { \"lo\", \"belay0\" } accept\n    tcp dport { 7350, 7360 } accept\n    tcp dport { 7355, 7356 } drop")
                .contains("\n    udp dport 7359 drop", "meta skuid != 0 udp dport 7359 drop")
                .contains(
                        "\n    udp dport { 7355, 7356 } drop",
                        "meta skuid != 0 udp dport { 7355, 7356 } drop")
                .containsPattern(
                        "ip daddr 10.0.0.11 tcp dport \\d+-\\d+ tcp flags & \\(syn \\| ack\\) == syn drop");
    }

    private TunnelFirewall newFirewall() {
        return new TunnelFirewall(
                (rules, _) -> {
                    rulesetsSentToNft.add(rules);
                    areRulesInstalled =
                            nftSucceeds ? rules.contains("chain in") : areRulesInstalled;
                    return new SystemTools.Result(nftSucceeds, "not permitted");
                },
                new Ports(() -> address, PORTS.tcp(), PORTS.udp(), PORTS.publicPorts()),
                _ -> areRulesInstalled);
    }

    @Test
    void reportsPortsAsOpenWhenNftFails() {
        nftSucceeds = false;
        var firewall = newFirewall();

        firewall.closePorts();

        assertThat(rulesetsSentToNft).hasSize(1);
        assertThat(firewall.arePortsClosed()).isFalse();
    }

    /** The kernel keeps the rules when the node restarts, for example during an update. */
    @Test
    void detectsPortsClosedByPreviousProcess() {
        newFirewall().closePorts();

        assertThat(newFirewall().arePortsClosed()).isTrue();
    }

    @Test
    void reinstallsRulesAfterRemovalOrAddressChange() {
        var firewall = newFirewall();
        firewall.closePorts();
        firewall.closePorts();
        assertThat(rulesetsSentToNft).as("while nothing changes").hasSize(1);

        areRulesInstalled = false;
        firewall.closePorts();
        assertThat(rulesetsSentToNft).hasSize(2);

        address = "10.0.0.12";
        firewall.closePorts();
        assertThat(rulesetsSentToNft).hasSize(3);
        assertThat(rulesetsSentToNft.getLast()).contains("10.0.0.12");
    }

    @Test
    void retriesOpeningPortsUntilSuccessful() {
        newFirewall().closePorts();
        var restartedFirewall = newFirewall();
        nftSucceeds = false;
        restartedFirewall.openPorts();
        assertThat(restartedFirewall.arePortsClosed()).isTrue();

        nftSucceeds = true;
        restartedFirewall.openPorts();
        assertThat(restartedFirewall.arePortsClosed()).isFalse();
        restartedFirewall.openPorts();
        assertThat(rulesetsSentToNft).as("close, failed open, successful open").hasSize(3);
    }
}
