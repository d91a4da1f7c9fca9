package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.doctor.MtuCheck.ProbeResult;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests the MTU, firewall and fencing checks of {@code belay doctor}. */
class NetworkChecksTest {
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 7355, true, "");

    /**
     * A probe result holds whether small packets arrived, whether large packets arrived, and the
     * MTU.
     */
    @Test
    void reportsMtuProblemWhenOnlyLargePacketsAreLost() {
        assertThat(MtuCheck.evaluate(BRAVO, new ProbeResult(true, false, 9000)))
                .hasValueSatisfying(finding -> {
                    assertThat(finding.description()).contains("9000 bytes");
                    assertThat(finding.remedy()).contains("MTU", "ip link");
                });
        assertThat(MtuCheck.evaluate(BRAVO, new ProbeResult(true, true, 9000))).isEmpty();
        // If small packets are lost too, the cause is not the MTU: the peer is down, or a firewall
        // drops the probes.
        assertThat(MtuCheck.evaluate(BRAVO, new ProbeResult(false, false, 9000))).isEmpty();
    }

    @Test
    void mtuCheckPassesWhenPeerReceivesLargePackets() throws IOException {
        try (var peer = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            var largestPacketSize = new AtomicInteger();
            Thread.ofVirtual().start(() -> replyToProbes(peer, largestPacketSize));

            // Retry, because the check counts a late reply on a busy machine as a lost packet.
            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            new MtuCheck(List.of(BRAVO), peer.getLocalPort()).run().isEmpty()
                                    && largestPacketSize.get() > 9000);
        }
    }

    private static void replyToProbes(DatagramSocket peer, AtomicInteger largestPacketSize) {
        var packet = new DatagramPacket(new byte[65535], 65535);
        while (!peer.isClosed()) {
            try {
                packet.setLength(65535);
                peer.receive(packet);
                largestPacketSize.accumulateAndGet(packet.getLength(), Math::max);
                packet.setLength(1);
                peer.send(packet);
            } catch (IOException _) {
                // The socket is closed when the test ends.
            }
        }
    }

    /** Evaluates Docker's default rule set with an additional rule. */
    private static List<Finding> evaluateFirewall(String rule) {
        return BridgeFirewallCheck.evaluateRules(
                """
                table ip nat {
                	chain POSTROUTING {
                		type nat hook postrouting priority srcnat; policy accept;
                	}
                }
                table ip filter {
                	chain DOCKER-USER {
                		%s
                		counter packets 7 bytes 420 return
                	}
                	chain FORWARD {
                		type filter hook forward priority filter; policy drop;
                		counter packets 7 bytes 420 jump DOCKER-USER
                		iifname "docker0" oifname "docker0" counter packets 0 bytes 0 accept
                	}
                }
                """
                        .formatted(rule),
                Set.of("br0"));
    }

    @Test
    void reportsFirewallThatDropsVmTraffic() {
        assertThat(evaluateFirewall(""))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.BAD);
                    assertThat(finding.description()).contains("table ip filter");
                    assertThat(finding.remedy()).contains("belay-docker-firewall");
                });
    }

    @Test
    void reportsEachFailingFenceAgent() {
        assertThat(
                        FencingCheck.evaluate(
                                Map.of("alpha", "", "bravo", "fence_ipmilan: Login failed")))
                .extracting(Finding::subject, Finding::verdict)
                .containsExactlyInAnyOrder(
                        tuple("fencing of bravo", Verdict.POOR), tuple("fencing", Verdict.GOOD));
    }
}
