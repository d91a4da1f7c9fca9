package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.doctor.Finding.Verdict;
import dev.belay.doctor.LargePackets.Answers;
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

/** What is said of what lies between this machine, its VMs and others. */
class NetworkTest {
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 7355, true, "");

    @Test
    void onlyLargePacketsThatAreLostAreBlamedOnTheMtu() {
        assertThat(LargePackets.judge(BRAVO, new Answers(true, false, 9000)))
                .hasValueSatisfying(finding -> {
                    assertThat(finding.fact()).contains("9000 bytes");
                    assertThat(finding.remedy()).contains("MTU", "ip link");
                });
        assertThat(LargePackets.judge(BRAVO, new Answers(true, true, 9000))).isEmpty();
        // Its machine is off, or a firewall drops such packets whatever their size.
        assertThat(LargePackets.judge(BRAVO, new Answers(false, false, 9000))).isEmpty();
    }

    @Test
    void aMachineThatGetsLargePacketsIsWell() throws IOException {
        try (var other = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            var largest = new AtomicInteger();
            Thread.ofVirtual().start(() -> answer(other, largest));

            // An answer that is late counts as lost.
            await().atMost(Duration.ofSeconds(60))
                    .until(() ->
                            new LargePackets(List.of(BRAVO), other.getLocalPort()).look().isEmpty()
                                    && largest.get() > 9000);
        }
    }

    private static void answer(DatagramSocket other, AtomicInteger largest) {
        var packet = new DatagramPacket(new byte[65535], 65535);
        while (!other.isClosed()) {
            try {
                packet.setLength(65535);
                other.receive(packet);
                largest.accumulateAndGet(packet.getLength(), Math::max);
                packet.setLength(1);
                other.send(packet);
            } catch (IOException _) {
                // It is closed when the test ends.
            }
        }
    }

    /** As Docker leaves it, when it runs on a machine with VMs. */
    private static List<Finding> firewall(String rule) {
        return BridgeFirewall.judge(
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
    void aFirewallThatDropsWhatVmsSendIsNamed() {
        assertThat(firewall(""))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Verdict.BAD);
                    assertThat(finding.fact()).contains("table ip filter");
                    assertThat(finding.remedy()).contains("belay-docker-firewall");
                });
    }

    @Test
    void fenceAgentsThatFailAreNamedOneByOne() {
        assertThat(Fencing.judge(Map.of("alpha", "", "bravo", "fence_ipmilan: Login failed")))
                .extracting(Finding::about, Finding::verdict)
                .containsExactlyInAnyOrder(
                        tuple("fencing of bravo", Verdict.POOR), tuple("fencing", Verdict.GOOD));
    }
}
