package dev.belay.qemu.uplink;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.TapNames;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BridgeViewTest {
    private static final int BRIDGE = 1;

    private final List<Link> links =
            new ArrayList<>(
                    List.of(
                            link(BRIDGE, "br0", 0, "bridge", true),
                            link(2, "eth0", BRIDGE, "", true),
                            link(3, "vnet0", BRIDGE, "tun", true),
                            link(4, "veth1", BRIDGE, "veth", true),
                            link(5, "eth1", 0, "", true)));
    private final List<Link> bridges =
            List.of(
                    new Link(8, "stp0", 0, 0, "", true, 1500, "bridge", "", true, false),
                    new Link(9, "vlan0", 0, 0, "", true, 1500, "bridge", "", false, true));

    private static Link link(int index, String name, int master, String kind, boolean carrier) {
        return new Link(index, name, master, 0, "", carrier, 1500, kind, "", false, false);
    }

    private BridgeView view(Map<String, String> uplinks, String cluster, boolean gateway) {
        return new BridgeView(
                links,
                new TapNames("test"),
                uplinks,
                links.stream().filter(link -> link.name().equals(cluster)).findFirst(),
                true,
                Map.of("br0", gateway));
    }

    private Health health() {
        return view(Map.of(), "eth1", true).uplink("br0").health();
    }

    @Test
    void theOnlyCardInABridgeIsItsUplink() {
        assertThat(health()).isEqualTo(Health.HEALTHY);
        links.set(1, link(2, "eth0", BRIDGE, "", false));
        assertThat(health()).isEqualTo(Health.FAILED);
    }

    @Test
    void whichOfSeveralIsTheUplinkMustBeSaid() {
        links.add(link(6, "eth2", BRIDGE, "", false));
        var unclear = view(Map.of(), "eth1", true).uplink("br0");
        assertThat(unclear.health()).isEqualTo(Health.UNKNOWN);
        assertThat(unclear.why()).contains("eth0 or eth2").contains("belay.uplinks");
        assertThat(view(Map.of("br0", "eth2"), "eth1", true).uplink("br0").health())
                .isEqualTo(Health.FAILED);
        assertThat(view(Map.of("br0", "veth1"), "eth1", true).uplink("br0").health())
                .isEqualTo(Health.HEALTHY);
    }

    @Test
    void aSilentGatewayIsAFailureOfTheUplinkOnlyOnceAnotherServerHearsIt() {
        var names = new TapNames("test");
        assertThat(view(Map.of(), "eth1", false).uplink("br0").health()).isEqualTo(Health.DEGRADED);
        links.add(link(7, names.detour("br0"), 0, "bridge", true));
        links.add(link(8, names.prefix() + "abcdef.0", 7, "tun", true));
        assertThat(view(Map.of(), "eth1", false).uplink("br0").health()).isEqualTo(Health.FAILED);
    }

    @Test
    void theTunnelBetweenTheNodesIsNotTheClusterNetwork() {
        links.addFirst(link(11, "belay0", 0, "wireguard", true));

        assertThat(BridgeView.cluster(links, List.of(11, BRIDGE))).map(Link::name).contains("br0");
        assertThat(BridgeView.cluster(links, List.of())).isEmpty();
    }

    @Test
    void noGuestIsLedAroundWhereThatWouldHarm() {
        links.addAll(bridges);
        links.add(new Link(10, "eth0.7", 0, 2, "", true, 1500, "vlan", "", false, false));
        assertThat(view(Map.of(), "eth1", true).uplink("br0").obstacle()).isEmpty();
        for (var cluster : List.of("br0", "eth0", "eth0.7", "none")) {
            assertThat(view(Map.of(), cluster, true).uplink("br0").obstacle())
                    .as("cluster network on %s", cluster)
                    .isPresent();
        }
        assertThat(view(Map.of(), "eth1", true).uplink("stp0").obstacle())
                .hasValueSatisfying(why -> assertThat(why).contains("STP"));
        assertThat(view(Map.of(), "eth1", true).uplink("vlan0").obstacle())
                .hasValueSatisfying(why -> assertThat(why).contains("VLAN filtering"));
        assertThat(view(Map.of(), "eth1", true).uplink("gone").obstacle())
                .isEqualTo(Optional.of("there is no bridge gone"));
    }
}
