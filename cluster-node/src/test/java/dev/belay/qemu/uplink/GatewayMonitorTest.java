package dev.belay.qemu.uplink;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.network.ArpProbe;
import dev.belay.qemu.network.Link;
import dev.belay.qemu.network.TapNames;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class GatewayMonitorTest {
    private final BridgeView view =
            new BridgeView(
                    List.of(
                            link(1, "br0", 0, "bridge"),
                            link(2, "eth0", 1, ""),
                            link(3, "br1", 0, "bridge"),
                            link(4, "eth1", 3, "")),
                    new TapNames("test"),
                    Map.of(),
                    Optional.empty(),
                    true,
                    Map.of());
    private final List<String> recordedCalls = new ArrayList<>();
    private final GatewayMonitor monitor =
            new GatewayMonitor(
                    Map.of("br0", "192.0.2.1", "br1", "198.51.100.1"),
                    () -> view,
                    () -> recordedCalls.add("report"));

    private static Link link(int index, String name, int masterIndex, String kind) {
        return new Link(index, name, masterIndex, 0, "", true, 1500, kind, "", false, false);
    }

    private void probeForIntervals(int intervals, String... respondingUplinks) {
        for (int i = 0; i < intervals; i++) {
            monitor.probeAll(
                    (uplink, _) -> sendFakeProbe(Set.of(respondingUplinks).contains(uplink.name())),
                    () -> recordedCalls.add("wait"));
        }
    }

    private ArpProbe sendFakeProbe(boolean isReplyReceived) {
        recordedCalls.add("send");
        return new ArpProbe() {
            @Override
            public boolean hasReply() {
                recordedCalls.add("check");
                return isReplyReceived;
            }

            @Override
            public void close() {
                recordedCalls.add("close");
            }
        };
    }

    @Test
    void probesAllBridgesInSameInterval() {
        probeForIntervals(1, "eth0", "eth1");
        assertThat(recordedCalls)
                .containsExactly(
                        "send", "send", "wait", "check", "check", "report", "close", "close");
    }

    @Test
    void reportsGatewayUnreachableAfterFourMissedProbes() {
        probeForIntervals(1, "eth0", "eth1");
        recordedCalls.clear();
        probeForIntervals(3);
        assertThat(monitor.reachability()).isEqualTo(Map.of("br0", true, "br1", true));
        probeForIntervals(1);
        assertThat(monitor.reachability()).isEqualTo(Map.of("br0", false, "br1", false));
        assertThat(Collections.frequency(recordedCalls, "wait")).isEqualTo(4);
        probeForIntervals(1, "eth1");
        assertThat(monitor.reachability()).isEqualTo(Map.of("br0", false, "br1", true));
    }

    @Test
    void ignoresGatewayThatNeverReplied() {
        probeForIntervals(10, "eth0");
        assertThat(monitor.reachability()).isEqualTo(Map.of("br0", true));
    }

    @Test
    void ignoresProbeThatCannotBeSent() {
        probeForIntervals(1, "eth0");
        for (int i = 0; i < 10; i++) {
            monitor.probeAll(
                    (_, _) -> {
                        throw new IOException("no buffer space");
                    },
                    () -> {});
        }
        assertThat(monitor.reachability()).isEqualTo(Map.of("br0", true));
    }
}
