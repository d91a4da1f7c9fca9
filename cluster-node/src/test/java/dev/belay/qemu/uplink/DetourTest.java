package dev.belay.qemu.uplink;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.decision.Component.Health;
import dev.belay.decision.server.Uplink;
import dev.belay.model.ServerName;
import dev.belay.server.DetourActor;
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

/** Three servers, a switch and a guest on this machine's kernel. Needs root. */
@Tag("network")
@Timeout(900)
class DetourTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /** One retransmission, or three on a busy machine. */
    private static final long SHORT_MILLIS = 1500;

    private static final ServerName ALPHA = Street.SERVERS.get(0);
    private static final ServerName BRAVO = Street.SERVERS.get(1);
    private static final ServerName CHARLIE = Street.SERVERS.get(2);

    private final Street street = new Street();
    private final ActorTestKit kit = ActorTestKit.create();
    private final Map<ServerName, ActorRef<DetourActor.Message>> nodes = new ConcurrentHashMap<>();
    private final Map<ServerName, KernelUplinks> kernels = new HashMap<>();

    @BeforeEach
    void startNodes() {
        Street.SERVERS.forEach(this::start);
    }

    private void start(ServerName server) {
        var uplinks =
                new KernelUplinks(
                        new KernelUplinks.Settings(
                                Street.names(server),
                                server,
                                Map.of("br0", "up0"),
                                Map.of("br0", "192.0.2.1"),
                                Street::address,
                                7359,
                                true),
                        street::announce,
                        street.threads(server.value()));
        kernels.put(server, uplinks);
        nodes.put(
                server,
                kit.spawn(
                        DetourActor.create(
                                new DetourActor.Parts(
                                        server,
                                        uplinks,
                                        () ->
                                                Street.SERVERS.stream()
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
        return Objects.requireNonNull(kernels.get(server)).look("br0");
    }

    /** As a process does that is killed: it undoes nothing. */
    private void kill(ServerName server) {
        kit.stop(nodes.remove(server));
        Objects.requireNonNull(kernels.remove(server)).close();
    }

    @AfterEach
    void end() {
        kit.shutdownTestKit();
        kernels.values().forEach(KernelUplinks::close);
        street.close();
    }

    private boolean goesThrough(ServerName server) {
        return street.show(server.value(), "link show master br0")
                .contains(Street.names(server).prefix() + "l");
    }

    /** Either of the others: one that has just started may not know its uplink yet. */
    private ServerName awaitHelper(ServerName notThis) {
        return await().atMost(PATIENCE)
                .until(
                        () ->
                                Stream.of(BRAVO, CHARLIE)
                                        .filter(server -> !server.equals(notThis))
                                        .filter(this::goesThrough)
                                        .findFirst(),
                        Optional::isPresent)
                .orElseThrow();
    }

    private ServerName awaitHelper() {
        return awaitHelper(ALPHA);
    }

    private void awaitStraight() {
        await().atMost(PATIENCE)
                .untilAsserted(() -> {
                    for (var server : Street.SERVERS) {
                        assertThat(street.show(server.value(), "link show type vxlan")).isEmpty();
                    }
                    assertThat(street.show("alpha", "link show type bridge"))
                            .contains("br0")
                            .doesNotContain(Street.names(ALPHA).prefix());
                    assertThat(street.show("alpha", "link show master br0")).contains(Street.tap());
                });
    }

    private static void awaitMore(Echo echo) {
        var before = echo.rounds();
        await().atMost(PATIENCE).until(() -> echo.rounds() > before + 20);
        assertThat(echo.isConnected()).isTrue();
    }

    @Test
    void aConnectionGoesOnThroughTheOtherServerAndBackWhenTheUplinkIsWellAgain() throws Exception {
        try (var echo = new Echo(street)) {
            awaitMore(echo);
            echo.slowestMillis();
            street.carrier(ALPHA, false);
            awaitHelper();
            awaitMore(echo);
            assertThat(echo.slowestMillis()).isLessThan(SHORT_MILLIS);

            street.carrier(ALPHA, true);
            awaitStraight();
            awaitMore(echo);
            assertThat(echo.slowestMillis()).isLessThan(SHORT_MILLIS);
        }
    }

    @Test
    void aConnectionGoesOnWhenTheUplinkHasACarrierAndLeadsNowhere() throws Exception {
        try (var echo = new Echo(street)) {
            await().atMost(PATIENCE).until(() -> uplink(ALPHA).heard());
            awaitMore(echo);
            // Linux answers for each of its addresses at every port.
            street.in("lan", "link set dev l1 nomaster arp off\n");
            awaitHelper();
            awaitMore(echo);
            assertThat(uplink(ALPHA).health()).isEqualTo(Health.FAILED);
            street.in("lan", "link set dev l1 master clients arp on\n");
            awaitStraight();
            awaitMore(echo);
        }
    }

    @Test
    void nobodyIsLedAroundWhenTheGatewayItselfIsGone() {
        for (var server : Street.SERVERS) {
            await().atMost(PATIENCE).until(() -> uplink(server).heard());
        }
        street.in("lan", "addr del 192.0.2.1/24 dev clients\n");
        for (var server : Street.SERVERS) {
            await().atMost(PATIENCE).until(() -> uplink(server).health() == Health.DEGRADED);
        }
        await().during(Duration.ofSeconds(3))
                .atMost(PATIENCE)
                .until(() -> !goesThrough(BRAVO) && !goesThrough(CHARLIE));
    }

    @Test
    void aThirdServerHelpsWhenTheSecondLosesItsUplinkToo() throws Exception {
        try (var echo = new Echo(street)) {
            street.carrier(ALPHA, false);
            var second = awaitHelper();
            awaitMore(echo);
            street.carrier(second, false);
            awaitHelper(second);
            await().atMost(PATIENCE).until(() -> !goesThrough(second));
            awaitMore(echo);
            street.carrier(second, true);
            street.carrier(ALPHA, true);
            awaitStraight();
            awaitMore(echo);
        }
    }

    @Test
    void aNewProcessOfEitherNodeGoesOnWithIt() throws Exception {
        try (var echo = new Echo(street)) {
            street.carrier(ALPHA, false);
            var helper = awaitHelper();
            awaitMore(echo);
            kill(ALPHA);
            awaitMore(echo);
            start(ALPHA);
            awaitMore(echo);
            kill(helper);
            awaitMore(echo);
            start(helper);
            awaitMore(echo);
            street.carrier(ALPHA, true);
            awaitStraight();
            awaitMore(echo);
        }
    }

    @Test
    void whoeverPlugsInWhatDuringADetourThereIsNoLoopAndNoFrameComesTwice() throws Exception {
        street.carrier(ALPHA, false);
        awaitHelper();
        kill(ALPHA);
        street.carrier(ALPHA, true);
        assertThat(datagramsFromGuest()).doesNotHaveDuplicates().isNotEmpty();
        // The port leaves the bridge and comes back with the flags that every new port has.
        street.in("alpha", "link set dev up0 nomaster\nlink set dev up0 master br0\n");
        assertThat(datagramsFromGuest()).doesNotHaveDuplicates().isNotEmpty();
        start(ALPHA);
        awaitStraight();
        assertThat(datagramsFromGuest()).doesNotHaveDuplicates().isNotEmpty();
    }

    /** To all, so that each way there is takes them. */
    private List<Integer> datagramsFromGuest() throws Exception {
        var heard = new ArrayList<Integer>();
        try (var ear = street.threads("lan").call(() -> new DatagramSocket(9));
                var mouth = street.threads("guest").call(() -> new DatagramSocket())) {
            ear.setSoTimeout(500);
            mouth.setBroadcast(true);
            for (int k = 0; k < 20; k++) {
                mouth.send(
                        new DatagramPacket(
                                new byte[] {(byte) k}, 1, InetAddress.getByName("192.0.2.255"), 9));
            }
            var packet = new DatagramPacket(new byte[1], 1);
            while (heard.size() < 1000) {
                ear.receive(packet);
                heard.add((int) packet.getData()[0]);
            }
        } catch (SocketTimeoutException e) {
            // That was all.
        }
        return heard;
    }
}
