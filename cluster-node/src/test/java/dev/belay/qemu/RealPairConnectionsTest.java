package dev.belay.qemu;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.model.PairPurpose;
import dev.belay.model.spec.NicSpec;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.PairSettingsBuilder;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a real guest with default settings keeps all its connections through takeovers. */
@Tag("lockstep")
@Timeout(1800)
class RealPairConnectionsTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final int TIMEOUT_MILLIS = (int) TIMEOUT.toMillis();
    private static final int TAKEOVERS = Boolean.getBoolean("belay.deep") ? 20 : 4;
    private static final String HOST_IPV6 = "fd00:213::1";
    private static final String GUEST_IPV6 = "fd00:213::11";

    /** A bridge port that stays up, as the clients' own link would during a takeover. */
    private static final String SPARE_PORT = "qtspare" + ProcessHandle.current().pid();

    private static void startGuest(PairLab lab) throws Exception {
        QemuLab.ip(
                "link",
                "add",
                SPARE_PORT,
                "up",
                "master",
                lab.a.bridge,
                "type",
                "veth",
                "peer",
                "name",
                SPARE_PORT + "p");
        QemuLab.ip("link", "set", SPARE_PORT + "p", "up", "arp", "off");
        lab.useDataDisk(PairLab.disk("data"), PairPurpose.LOCKSTEP);
        lab.start(lab.a, 1);
        lab.runInGuest("ip address add " + GUEST_IPV6 + "/64 dev eth0");
        // Last, or an earlier test's closing sockets would begin a neighbor discovery that fails.
        QemuLab.ip("address", "add", HOST_IPV6 + "/64", "dev", lab.a.bridge, "nodad");
    }

    @AfterEach
    void removeSparePort() {
        QemuLab.ip("link", "delete", SPARE_PORT);
    }

    private static ShortConnections openConnections(PairLab lab) throws IOException {
        return new ShortConnections(
                List.of(lab.guestAddress(), GUEST_IPV6), List.of(lab.a.hostAddress(), HOST_IPV6));
    }

    /** Every second takeover runs beside a busy loop. */
    @Test
    void noConnectionBreaksInRepeatedTakeovers() throws Exception {
        try (var lab = new PairLab()) {
            startGuest(lab);
            try (var connections = openConnections(lab);
                    var writer = new SequenceCheckingClient(lab.guestAddress(), 8);
                    var answered = new ChainedReplyClient(GUEST_IPV6);
                    var waiting = new ChainedReplyClient(lab.guestAddress())) {
                for (int epoch = 1; epoch <= TAKEOVERS; epoch++) {
                    var load =
                            new ProcessBuilder(
                                            "sh",
                                            "-c",
                                            epoch % 2 == 0 ? "while :; do :; done" : ":")
                                    .start();
                    try {
                        lab.enterLockstep(epoch);
                        connections.awaitMore(40);
                        answered.roundTrip();
                        waiting.send("");
                        lab.failOver(epoch);
                        answered.roundTrip();
                        waiting.receive();
                        writer.awaitMoreReplies(2);
                    } finally {
                        load.destroyForcibly();
                    }
                }
                connections.finish();
                System.out.printf(
                        "measured: %s connections in %d takeovers%n",
                        connections.opened, TAKEOVERS);
                assertThat(connections.failures).isEmpty();
            }
        }
    }

    /** The control for the test above: the primary's output bypasses the relay. */
    @Test
    void connectionsBreakIfOutputIsNotHeld() throws Exception {
        var noPeriodicCheckpoints =
                PairSettingsBuilder.builder(PairSettings.DEFAULT)
                        .checkpointDelay(TIMEOUT)
                        .latencyBudget(TIMEOUT)
                        .build();
        try (var lab = new PairLab(noPeriodicCheckpoints)) {
            startGuest(lab);
            try (var connections = openConnections(lab)) {
                lab.enterLockstep(1);
                lab.qmp(lab.a, 1).removeObjects(List.of("redire1-0"));
                connections.awaitMore(40);
                assertThat(connections.failures).isEmpty();
                lab.failOver(1);
                await().atMost(TIMEOUT.multipliedBy(2))
                        .until(() -> !connections.failures.isEmpty());
            }
        }
    }

    /**
     * The guest reaches its own second NIC over a VLAN, because the host may have no VLAN support.
     */
    @Test
    void udpAndVlanTagsWorkAcrossTakeover() throws Exception {
        try (var lab = new PairLab();
                var udp = new DatagramSocket()) {
            var secondNic = new NicSpec(lab.a.bridge, "52:54:00:78:01:11", Optional.empty());
            lab.useSpec(lab.spec().withNics(List.of(lab.spec().nics().getFirst(), secondNic)));
            startGuest(lab);
            lab.runInGuest(
                    "guestd udp & cd /modules/vlan; for m in $(cat order); do insmod $m.ko; done;"
                            + " sysctl -w net.ipv6.conf.default.accept_dad=0;"
                            + " for n in 0 1; do vconfig add eth$n 5 && ip link set eth$n.5 up; done;"
                            + " ip address add fe80::2/64 dev eth1.5; until netstat -lnu | grep -q :7; do :; done");
            udp.setSoTimeout(TIMEOUT_MILLIS);
            try (var tagged = IdleEchoConnection.connect(lab.guestAddress(), 10, TIMEOUT_MILLIS)) {
                lab.enterLockstep(1);
                assertThat(tagged.request("echo ready; exec nc fe80::2%eth0.5 7"))
                        .isEqualTo("ready");
                tagged.verifyEcho();
                var fragmented = "x".repeat(4000);
                assertThat(exchange(udp, lab.guestAddress(), fragmented))
                        .isEqualTo("1 " + fragmented);
                assertThat(exchange(udp, GUEST_IPV6, "a")).isEqualTo("2 a");
                lab.failOver(1);
                lab.enterLockstep(2);
                tagged.verifyEcho();
                assertThat(exchange(udp, lab.guestAddress(), "b")).isEqualTo("3 b");
            }
        }
    }

    private static String exchange(DatagramSocket socket, String host, String text)
            throws IOException {
        socket.send(
                new DatagramPacket(
                        text.getBytes(US_ASCII), text.length(), InetAddress.getByName(host), 7));
        var reply = new DatagramPacket(new byte[8192], 8192);
        socket.receive(reply);
        return new String(reply.getData(), 0, reply.getLength(), US_ASCII);
    }

    @Test
    void identicalRepliesNeedNoCheckpoint() throws Exception {
        int rounds = 1000;
        try (var lab = new PairLab()) {
            startGuest(lab);
            lab.enterLockstep(1);
            try (var ipv4 = IdleEchoConnection.connect(lab.guestAddress(), 7, TIMEOUT_MILLIS);
                    var ipv6 = IdleEchoConnection.connect(GUEST_IPV6, 7, TIMEOUT_MILLIS)) {
                var micros = new long[2][rounds];
                for (int request = 0; request < 2 * rounds; request++) {
                    long startNanos = System.nanoTime();
                    (request % 2 == 0 ? ipv4 : ipv6).verifyEcho();
                    micros[request % 2][request / 2] = (System.nanoTime() - startNanos) / 1000;
                }
                Stream.of(micros).forEach(Arrays::sort);
                var statistics = lab.a.hypervisor().inspector().lockstepStatistics().getFirst();
                System.out.printf(
                        "measured: median round trip %d us on IPv4, %d us on IPv6; %s%n",
                        micros[0][rounds / 2], micros[1][rounds / 2], statistics);
                assertThat(statistics.divergedCheckpoints()).isLessThan(rounds / 4);
            }
        }
    }
}
