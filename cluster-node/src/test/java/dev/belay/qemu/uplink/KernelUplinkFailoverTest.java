package dev.belay.qemu.uplink;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.Uplink;
import dev.belay.model.ServerName;
import dev.belay.server.UplinkFailoverActor;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests that another server relays the guest's traffic when the guest's server, alpha, loses its
 * uplink to the client network. These tests use the real kernel and require root.
 */
@Tag("network")
@Timeout(900)
class KernelUplinkFailoverTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Allows for one TCP retransmission, or three on a busy machine. */
    private static final long MAX_INTERRUPTION_MILLIS = 1500;

    private static final ServerName ALPHA = UplinkTestNetwork.SERVERS.get(0);
    private static final ServerName BRAVO = UplinkTestNetwork.SERVERS.get(1);
    private static final ServerName CHARLIE = UplinkTestNetwork.SERVERS.get(2);

    private final UplinkTestNetwork network = new UplinkTestNetwork();
    private final ActorTestKit testKit = ActorTestKit.create();
    private final Map<ServerName, ActorRef<UplinkFailoverActor.Message>> nodes =
            new ConcurrentHashMap<>();
    private final Map<ServerName, KernelUplinks> uplinksByServer = new HashMap<>();

    @BeforeEach
    void startNodes() {
        UplinkTestNetwork.SERVERS.forEach(this::startNode);
    }

    private void startNode(ServerName server) {
        var uplinks =
                new KernelUplinks(
                        new KernelUplinks.Settings(
                                UplinkTestNetwork.tapNames(server),
                                server,
                                Map.of("br0", "up0"),
                                Map.of("br0", "192.0.2.1"),
                                UplinkTestNetwork::clusterAddress,
                                7359,
                                true),
                        network::announceGuest,
                        network.threadFactory(server.value()));
        uplinksByServer.put(server, uplinks);
        nodes.put(
                server,
                testKit.spawn(
                        UplinkFailoverActor.create(
                                new UplinkFailoverActor.Dependencies(
                                        server,
                                        uplinks,
                                        () ->
                                                UplinkTestNetwork.SERVERS.stream()
                                                        .filter(other -> !other.equals(server))
                                                        .toList(),
                                        (to, message) -> {
                                            var node = nodes.get(to);
                                            if (node != null) {
                                                node.tell(message);
                                            }
                                        },
                                        Duration.ofMillis(500),
                                        4))));
    }

    private Uplink uplink(ServerName server) {
        return Objects.requireNonNull(uplinksByServer.get(server)).inspect("br0");
    }

    /** Simulates a killed node process, which leaves its network devices in place. */
    private void killNode(ServerName server) {
        testKit.stop(nodes.remove(server));
        Objects.requireNonNull(uplinksByServer.remove(server)).close();
    }

    @AfterEach
    void tearDown() {
        testKit.shutdownTestKit();
        uplinksByServer.values().forEach(KernelUplinks::close);
        network.close();
    }

    /**
     * A relay has a tunnel device on its bridge. The device's name starts with the tap prefix and
     * the letter "l".
     */
    private boolean isRelaying(ServerName server) {
        return network.ipOutput(server.value(), "link show master br0")
                .contains(UplinkTestNetwork.tapNames(server).prefix() + "l");
    }

    /**
     * Returns the relay. It may be bravo or charlie, depending on which has already checked its own
     * uplink.
     */
    private ServerName awaitRelayOtherThan(ServerName excluded) {
        return await().atMost(TIMEOUT)
                .until(
                        () ->
                                Stream.of(BRAVO, CHARLIE)
                                        .filter(server -> !server.equals(excluded))
                                        .filter(this::isRelaying)
                                        .findFirst(),
                        Optional::isPresent)
                .orElseThrow();
    }

    private ServerName awaitRelay() {
        return awaitRelayOtherThan(ALPHA);
    }

    private void awaitFailback() {
        await().atMost(TIMEOUT)
                .untilAsserted(() -> {
                    for (var server : UplinkTestNetwork.SERVERS) {
                        assertThat(network.ipOutput(server.value(), "link show type vxlan"))
                                .isEmpty();
                    }
                    assertThat(network.ipOutput("alpha", "link show type bridge"))
                            .contains("br0")
                            .doesNotContain(UplinkTestNetwork.tapNames(ALPHA).prefix());
                    assertThat(network.ipOutput("alpha", "link show master br0"))
                            .contains(UplinkTestNetwork.guestTap());
                });
    }

    private static void awaitTraffic(EchoTraffic echo) {
        var initialRoundTrips = echo.roundTripCount();
        await().atMost(TIMEOUT).until(() -> echo.roundTripCount() > initialRoundTrips + 20);
        assertThat(echo.isConnected()).isTrue();
    }

    @Test
    void connectionSurvivesFailoverAndFailback() throws Exception {
        try (var echo = new EchoTraffic(network)) {
            awaitTraffic(echo);
            echo.getAndResetMaxRoundTripMillis();
            network.setCarrier(ALPHA, false);
            awaitRelay();
            awaitTraffic(echo);
            assertThat(echo.getAndResetMaxRoundTripMillis()).isLessThan(MAX_INTERRUPTION_MILLIS);

            network.setCarrier(ALPHA, true);
            awaitFailback();
            awaitTraffic(echo);
            assertThat(echo.getAndResetMaxRoundTripMillis()).isLessThan(MAX_INTERRUPTION_MILLIS);
        }
    }

    @Test
    void failsOverWhenUplinkHasCarrierButNoConnectivity() throws Exception {
        try (var echo = new EchoTraffic(network)) {
            await().atMost(TIMEOUT).until(() -> uplink(ALPHA).gatewayReachable());
            awaitTraffic(echo);
            // Detach alpha's port from the switch. Disable ARP on the port too, or Linux would
            // still reply there for the gateway's address.
            network.ipBatch("lan", "link set dev l1 nomaster arp off\n");
            awaitRelay();
            awaitTraffic(echo);
            assertThat(uplink(ALPHA).health()).isEqualTo(Health.FAILED);
            network.ipBatch("lan", "link set dev l1 master clients arp on\n");
            awaitFailback();
            awaitTraffic(echo);
        }
    }

    @Test
    void doesNotFailOverWhenGatewayIsDown() {
        for (var server : UplinkTestNetwork.SERVERS) {
            await().atMost(TIMEOUT).until(() -> uplink(server).gatewayReachable());
        }
        network.ipBatch("lan", "addr del 192.0.2.1/24 dev clients\n");
        for (var server : UplinkTestNetwork.SERVERS) {
            await().atMost(TIMEOUT).until(() -> uplink(server).health() == Health.DEGRADED);
        }
        await().during(Duration.ofSeconds(3))
                .atMost(TIMEOUT)
                .until(() -> !isRelaying(BRAVO) && !isRelaying(CHARLIE));
    }

    @Test
    void switchesRelayWhenFirstRelayLosesItsUplink() throws Exception {
        try (var echo = new EchoTraffic(network)) {
            network.setCarrier(ALPHA, false);
            var firstRelay = awaitRelay();
            awaitTraffic(echo);
            network.setCarrier(firstRelay, false);
            awaitRelayOtherThan(firstRelay);
            await().atMost(TIMEOUT).until(() -> !isRelaying(firstRelay));
            awaitTraffic(echo);
            network.setCarrier(firstRelay, true);
            network.setCarrier(ALPHA, true);
            awaitFailback();
            awaitTraffic(echo);
        }
    }

    @Test
    void relayingSurvivesNodeRestartOnGuestServerAndOnRelay() throws Exception {
        try (var echo = new EchoTraffic(network)) {
            network.setCarrier(ALPHA, false);
            var relay = awaitRelay();
            awaitTraffic(echo);
            killNode(ALPHA);
            awaitTraffic(echo);
            startNode(ALPHA);
            awaitTraffic(echo);
            killNode(relay);
            awaitTraffic(echo);
            startNode(relay);
            awaitTraffic(echo);
            network.setCarrier(ALPHA, true);
            awaitFailback();
            awaitTraffic(echo);
        }
    }

    @Test
    void reconnectingUplinkDuringFailoverCausesNoLoopOrDuplicates() throws Exception {
        network.setCarrier(ALPHA, false);
        awaitRelay();
        killNode(ALPHA);
        network.setCarrier(ALPHA, true);
        assertThat(broadcastFromGuest()).doesNotHaveDuplicates().isNotEmpty();
        // Remove the uplink from the bridge and add it again, which resets its port flags.
        network.ipBatch("alpha", "link set dev up0 nomaster\nlink set dev up0 master br0\n");
        assertThat(broadcastFromGuest()).doesNotHaveDuplicates().isNotEmpty();
        startNode(ALPHA);
        awaitFailback();
        assertThat(broadcastFromGuest()).doesNotHaveDuplicates().isNotEmpty();
    }

    /**
     * Broadcasts numbered datagrams, so that they take every available path, and returns the
     * numbers that the client receives.
     */
    private List<Integer> broadcastFromGuest() throws Exception {
        var receivedIds = new ArrayList<Integer>();
        try (var receiver =
                        network.threadFactory("lan").callInNamespace(() -> new DatagramSocket(9));
                var sender =
                        network.threadFactory("guest")
                                .callInNamespace(() -> new DatagramSocket())) {
            receiver.setSoTimeout(500);
            sender.setBroadcast(true);
            for (int i = 0; i < 20; i++) {
                sender.send(
                        new DatagramPacket(
                                new byte[] {(byte) i}, 1, InetAddress.getByName("192.0.2.255"), 9));
            }
            var packet = new DatagramPacket(new byte[1], 1);
            while (receivedIds.size() < 1000) {
                receiver.receive(packet);
                receivedIds.add((int) packet.getData()[0]);
            }
        } catch (SocketTimeoutException e) {
            // No more datagrams are arriving.
        }
        return receivedIds;
    }
}
