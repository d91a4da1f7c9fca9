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

/**
 * Tests how a bridge's uplink (its physical NIC) is found and its health determined. An uplink
 * failover reroutes VM traffic through another server over the cluster network.
 */
class BridgeViewTest {
    private static final int BRIDGE_INDEX = 1;

    private final List<Link> links =
            new ArrayList<>(
                    List.of(
                            link(BRIDGE_INDEX, "br0", 0, "bridge", true),
                            link(2, "eth0", BRIDGE_INDEX, "", true),
                            link(3, "vnet0", BRIDGE_INDEX, "tun", true),
                            link(4, "veth1", BRIDGE_INDEX, "veth", true),
                            link(5, "eth1", 0, "", true)));
    private final List<Link> unsupportedBridges =
            List.of(
                    new Link(8, "stp0", 0, 0, "", true, 1500, "bridge", "", true, false),
                    new Link(9, "vlan0", 0, 0, "", true, 1500, "bridge", "", false, true));

    private static Link link(
            int index, String name, int masterIndex, String kind, boolean hasCarrier) {
        return new Link(index, name, masterIndex, 0, "", hasCarrier, 1500, kind, "", false, false);
    }

    private BridgeView view(
            Map<String, String> configuredUplinks, String clusterLink, boolean isGatewayReachable) {
        return new BridgeView(
                links,
                new TapNames("test"),
                configuredUplinks,
                links.stream().filter(link -> link.name().equals(clusterLink)).findFirst(),
                true,
                Map.of("br0", isGatewayReachable));
    }

    private Health uplinkHealth() {
        return view(Map.of(), "eth1", true).uplink("br0").health();
    }

    @Test
    void detectsUplinkWhenBridgeHasSingleNic() {
        assertThat(uplinkHealth()).isEqualTo(Health.HEALTHY);
        links.set(1, link(2, "eth0", BRIDGE_INDEX, "", false));
        assertThat(uplinkHealth()).isEqualTo(Health.FAILED);
    }

    @Test
    void requiresConfiguredUplinkWhenBridgeHasSeveralNics() {
        links.add(link(6, "eth2", BRIDGE_INDEX, "", false));
        var ambiguousUplink = view(Map.of(), "eth1", true).uplink("br0");
        assertThat(ambiguousUplink.health()).isEqualTo(Health.UNKNOWN);
        assertThat(ambiguousUplink.reason()).contains("eth0 or eth2").contains("belay.uplinks");
        assertThat(view(Map.of("br0", "eth2"), "eth1", true).uplink("br0").health())
                .isEqualTo(Health.FAILED);
        assertThat(view(Map.of("br0", "veth1"), "eth1", true).uplink("br0").health())
                .isEqualTo(Health.HEALTHY);
    }

    @Test
    void unreachableGatewayCountsAsFailureOnlyAfterUplinkFailover() {
        var tapNames = new TapNames("test");
        assertThat(view(Map.of(), "eth1", false).uplink("br0").health()).isEqualTo(Health.DEGRADED);
        links.add(link(7, tapNames.failoverBridge("br0"), 0, "bridge", true));
        links.add(link(8, tapNames.prefix() + "abcdef.0", 7, "tun", true));
        assertThat(view(Map.of(), "eth1", false).uplink("br0").health()).isEqualTo(Health.FAILED);
    }

    @Test
    void skipsWireGuardDeviceWhenFindingClusterLink() {
        links.addFirst(link(11, "belay0", 0, "wireguard", true));

        assertThat(BridgeView.findClusterLink(links, List.of(11, BRIDGE_INDEX)))
                .map(Link::name)
                .contains("br0");
        assertThat(BridgeView.findClusterLink(links, List.of())).isEmpty();
    }

    @Test
    void blocksUplinkFailoverInUnsafeTopologies() {
        links.addAll(unsupportedBridges);
        links.add(new Link(10, "eth0.7", 0, 2, "", true, 1500, "vlan", "", false, false));
        assertThat(view(Map.of(), "eth1", true).uplink("br0").failoverBlocker()).isEmpty();
        for (var clusterLink : List.of("br0", "eth0", "eth0.7", "none")) {
            assertThat(view(Map.of(), clusterLink, true).uplink("br0").failoverBlocker())
                    .as("cluster network on %s", clusterLink)
                    .isPresent();
        }
        assertThat(view(Map.of(), "eth1", true).uplink("stp0").failoverBlocker())
                .hasValueSatisfying(reason -> assertThat(reason).contains("STP"));
        assertThat(view(Map.of(), "eth1", true).uplink("vlan0").failoverBlocker())
                .hasValueSatisfying(reason -> assertThat(reason).contains("VLAN filtering"));
        assertThat(view(Map.of(), "eth1", true).uplink("br9").failoverBlocker())
                .isEqualTo(Optional.of("there is no bridge br9"));
    }
}
