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

    /** The rules that nft got. It stands for the kernel, too. */
    private final List<String> given = new ArrayList<>();

    private boolean isThere;
    private boolean works = true;
    private String address = "10.0.0.11";

    @Test
    void onlyTheTunnelReachesTheNodesPorts() {
        var firewall = new TunnelFirewall((_, _) -> new SystemTools.Printed(true, ""), PORTS);

        assertThat(firewall.rules())
                .contains(
                        "iifname { \"lo\", \"belay0\" } accept\n    tcp dport { 7350, 7360 } accept\n    tcp dport { 7355, 7356 } drop")
                .contains("\n    udp dport 7359 drop", "meta skuid != 0 udp dport 7359 drop")
                .containsPattern(
                        "ip daddr 10.0.0.11 tcp dport \\d+-\\d+ tcp flags & \\(syn \\| ack\\) == syn drop");
    }

    private TunnelFirewall firewall() {
        return new TunnelFirewall(
                (rules, _) -> {
                    given.add(rules);
                    isThere = works ? rules.contains("chain in") : isThere;
                    return new SystemTools.Printed(works, "not permitted");
                },
                new Ports(() -> address, PORTS.tcp(), PORTS.udp(), PORTS.open()),
                _ -> isThere);
    }

    @Test
    void whoCannotCloseThePortsSaysSo() {
        works = false;
        var firewall = firewall();

        firewall.close();

        assertThat(given).hasSize(1);
        assertThat(firewall.isClosed()).isFalse();
    }

    /** The node's process was updated, say, and the kernel has the rules of the one before. */
    @Test
    void portsThatAreClosedAreSaidToBe() {
        firewall().close();

        assertThat(firewall().isClosed()).isTrue();
    }

    @Test
    void portsAreClosedAgainWhenTheRulesAreGoneOrOthersAreNeeded() {
        var firewall = firewall();
        firewall.close();
        firewall.close();
        assertThat(given).as("while nothing changes").hasSize(1);

        isThere = false;
        firewall.close();
        assertThat(given).hasSize(2);

        address = "10.0.0.12";
        firewall.close();
        assertThat(given).hasSize(3);
        assertThat(given.getLast()).contains("10.0.0.12");
    }

    /** Whoever finds them closed did not close them itself: that process died before it opened. */
    @Test
    void portsAreOpenedUntilTheyAreOpen() {
        firewall().close();
        var next = firewall();
        works = false;
        next.open();
        assertThat(next.isClosed()).isTrue();

        works = true;
        next.open();
        assertThat(next.isClosed()).isFalse();
        next.open();
        assertThat(given).as("one to close, a vain one, and one to open").hasSize(3);
    }
}
