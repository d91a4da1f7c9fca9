package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.doctor.Finding.Verdict;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.TapNames;
import dev.belay.qemu.uplink.BridgeView;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BridgeCheckTest {
    private static final Link DOCKER_BRIDGE = bridge(1, "docker0", false);
    private static final Link BR0 = bridge(2, "br0", false);
    private static final Link NIC = port(3, "eth0", BR0, true);

    private static Link bridge(int index, String name, boolean spanningTree) {
        return new Link(index, name, 0, 0, "", true, 1500, "bridge", "", spanningTree, false);
    }

    private static Link port(int index, String name, Link bridge, boolean hasCarrier) {
        return new Link(index, name, bridge.index(), 0, "", hasCarrier, 1500, "", "", false, false);
    }

    private static List<Finding> evaluate(Link... links) {
        return BridgeCheck.evaluateBridges(
                new BridgeView(
                        List.of(links),
                        new TapNames("test"),
                        Map.of(),
                        Optional.empty(),
                        true,
                        Map.of()),
                _ -> Duration.ofSeconds(30));
    }

    @Test
    void acceptsContainerBridgeIfAnotherBridgeHasNic() {
        assertThat(evaluate(DOCKER_BRIDGE, BR0, NIC))
                .extracting(Finding::subject, Finding::verdict)
                .containsExactly(
                        tuple("bridge br0", Verdict.GOOD), tuple("bridge docker0", Verdict.GOOD));
    }

    @Test
    void failsWhenNoBridgeHasWorkingUplink() {
        assertThat(evaluate(NIC)).extracting(Finding::verdict).containsExactly(Verdict.BAD);
        assertThat(evaluate(DOCKER_BRIDGE))
                .extracting(Finding::verdict)
                .containsExactly(Verdict.BAD);
        assertThat(evaluate(BR0, port(3, "eth0", BR0, false)))
                .extracting(Finding::description)
                .singleElement()
                .asString()
                .contains("cannot reach", "eth0", "no carrier");
    }

    @Test
    void warnsAboutSpanningTreeDelay() {
        var finding = evaluate(bridge(2, "br0", true), NIC).getFirst();
        assertThat(finding.verdict()).isEqualTo(Verdict.POOR);
        assertThat(finding.description()).contains("30 s");
        assertThat(finding.remedy()).contains("ip link set br0 type bridge stp_state 0");
    }

    @Test
    void reportsUnknownWhenUplinkIsAmbiguous() {
        var finding = evaluate(BR0, NIC, port(4, "eth1", BR0, true)).getFirst();
        assertThat(finding.verdict()).isEqualTo(Verdict.UNKNOWN);
        assertThat(finding.description()).contains("eth0, eth1");
    }

    /** The names of Belay's own bridges start with "bly". */
    @Test
    void ignoresBridgesCreatedByBelay() {
        assertThat(evaluate(bridge(7, "bly12abd123456", false)))
                .extracting(Finding::description)
                .singleElement()
                .asString()
                .contains("No bridge");
    }
}
