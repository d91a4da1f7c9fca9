package dev.belay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests one node's end of the WireGuard tunnel, using fake system tools. The tunnel's plan is a
 * file that lists the peers and says whether the unencrypted ports are closed.
 */
class LocalTunnelTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<ServerName> PEERS = List.of(BRAVO);
    private static final String LOCAL_ADDRESS = "127.0.0.1";
    private static final String PEER_ADDRESS = "127.0.0.2";
    private static final String PEER_KEY = "B".repeat(43) + "=";

    @TempDir private Path directory;

    /** The commands that the tunnel ran, each followed by its input. */
    private final List<String> commands = new ArrayList<>();

    /** The device that the fake {@code ip route get} reports for the peer. */
    private String routeDevice = "belay0";

    private boolean arePortsClosed;

    private SystemTools.Result runFakeCommand(String input, List<String> command) {
        commands.add(String.join(" ", command) + "\n" + input);
        if (command.getFirst().equals("nft")) {
            arePortsClosed = input.contains("chain in");
        }
        return new SystemTools.Result(
                true,
                command.contains("dump")
                        ? "%s\t(none)\t%s:7354\t%s/32\t1700000000\t92\t92\t5\n"
                                .formatted(PEER_KEY, PEER_ADDRESS, PEER_ADDRESS)
                        : input.lines()
                                .filter(line -> line.matches("route get .* from .*"))
                                .map(line ->
                                        "%s from %s dev %s uid 0\n"
                                                .formatted(
                                                        PEER_ADDRESS, LOCAL_ADDRESS, routeDevice))
                                .collect(Collectors.joining()));
    }

    private Tunnel newTunnel(int port, int livenessPort) {
        return new Tunnel(
                new Tunnel.Settings(
                        directory, () -> LOCAL_ADDRESS, port, livenessPort, 7360, "none"),
                this::runFakeCommand,
                new TunnelFirewall(
                        this::runFakeCommand,
                        new TunnelFirewall.Ports(
                                () -> LOCAL_ADDRESS,
                                new TreeSet<>(List.of(7355)),
                                7359,
                                new TreeSet<>(List.of(7360))),
                        _ -> arePortsClosed));
    }

    private Tunnel newTunnel() {
        return newTunnel(7354, 7357);
    }

    private void writePlan(boolean portsClosed) throws IOException {
        new TunnelPlan(
                        5,
                        List.of(new TunnelPeer("bravo", PEER_ADDRESS, PEER_KEY, portsClosed)),
                        portsClosed)
                .write(directory.resolve("peers"));
    }

    private static EncryptionState encryptionState(
            Optional<NodeKey> localKey, List<ServerName> rotatingNodes) {
        var keys =
                new ArrayList<>(List.of(new NodeKey(BRAVO, PEER_ADDRESS, PEER_KEY, false, false)));
        localKey.ifPresent(keys::add);
        return new EncryptionState(9, true, false, keys, rotatingNodes);
    }

    /**
     * Finds a free port below the ephemeral range, so that the kernel cannot assign it to another
     * socket.
     */
    private static int freePort() {
        while (true) {
            int port = ThreadLocalRandom.current().nextInt(15_000, 32_000);
            try (var _ = new ServerSocket(port, 1, InetAddress.getByName(LOCAL_ADDRESS))) {
                return port;
            } catch (IOException _) {
                // The port is in use.
            }
        }
    }

    private long wireGuardSetupCount() {
        return commands.stream().filter(command -> command.startsWith("wg syncconf")).count();
    }

    /** When systemd-networkd starts, it removes the routing rules of other programs. */
    @Test
    void reconfiguresTunnelWhenRouteIsRemoved() throws IOException {
        writePlan(true);
        var tunnel = newTunnel();
        tunnel.start();
        tunnel.reconcile();
        tunnel.reconcile();
        assertThat(wireGuardSetupCount()).isEqualTo(1);

        routeDevice = "eth0";
        tunnel.reconcile();
        assertThat(wireGuardSetupCount()).isEqualTo(2);

        routeDevice = "belay0";
        tunnel.reconcile();
        assertThat(wireGuardSetupCount()).isEqualTo(2);
    }

    /**
     * A node probes its peer to confirm that the tunnel works. An administrator's routing rule may
     * send all packets, including that probe, over the physical network.
     */
    @Test
    void ignoresProbeReplyThatBypassesTunnel() throws IOException {
        writePlan(false);
        try (var peerSocket = new ServerSocket(0, 5, InetAddress.getByName(PEER_ADDRESS))) {
            var tunnel = newTunnel(freePort(), peerSocket.getLocalPort());
            tunnel.start();
            tunnel.reconcile();

            routeDevice = "eth0";
            tunnel.advanceConfiguration(
                    ALPHA, encryptionState(Optional.empty(), List.of()), PEERS, true);
            assertThat(tunnel.nodeKey(ALPHA, 1, true)).map(NodeKey::sendsEncrypted).contains(false);

            routeDevice = "belay0";
            tunnel.advanceConfiguration(
                    ALPHA, encryptionState(Optional.empty(), List.of()), PEERS, true);
            assertThat(tunnel.nodeKey(ALPHA, 1, true)).map(NodeKey::sendsEncrypted).contains(true);
        }
    }

    /**
     * A peer that is down cannot read this node's next key, and would reject this node's traffic
     * after the rotation. In the first loop, the peer is down in every tenth round.
     */
    @Test
    void rotatesKeyOnlyAfterPeersHadTimeToReadNextKey() throws IOException {
        writePlan(true);
        var tunnel = newTunnel();
        tunnel.start();
        tunnel.advanceConfiguration(
                ALPHA, encryptionState(Optional.empty(), List.of(ALPHA)), PEERS, true);
        var initialKey = tunnel.nodeKey(ALPHA, 1, true);
        assertThat(initialKey.flatMap(NodeKey::nextKey)).isPresent();

        var stateWithNextKey = encryptionState(initialKey, List.of());
        for (int i = 0; i < 100; i++) {
            tunnel.advanceConfiguration(ALPHA, stateWithNextKey, PEERS, i % 10 != 0);
        }
        assertThat(tunnel.nodeKey(ALPHA, 1, true).map(NodeKey::key))
                .isEqualTo(initialKey.map(NodeKey::key));

        for (int i = 0; i < 20; i++) {
            tunnel.advanceConfiguration(ALPHA, stateWithNextKey, PEERS, true);
        }
        assertThat(tunnel.nodeKey(ALPHA, 1, true).map(NodeKey::key))
                .isEqualTo(initialKey.flatMap(NodeKey::nextKey));
    }

    /** A tunnel is left over if the data directory is wiped without a reboot. */
    @Test
    void removesLeftoverTunnelWhenNoPlanExists() {
        arePortsClosed = true;

        var tunnel = newTunnel();
        tunnel.start();
        tunnel.reconcile();

        assertThat(commands).anyMatch(command -> command.contains("link del belay0"));
        assertThat(arePortsClosed).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"peers", "key"})
    void closesPortsWhenPlanOrKeyFileIsDamaged(String file) throws IOException {
        writePlan(true);
        Files.writeString(directory.resolve(file), "damaged");

        var tunnel = newTunnel();
        tunnel.start();
        tunnel.reconcile();

        assertThat(arePortsClosed).isTrue();
    }

    @Test
    void singleNodeEncryptsTrafficOnlyWhileEncryptionIsEnabled() {
        var tunnel = newTunnel();
        tunnel.start();
        tunnel.advanceConfiguration(
                ALPHA, new EncryptionState(9, true, true, List.of(), List.of()), List.of(), true);
        assertThat(tunnel.nodeKey(ALPHA, 0, true)).map(NodeKey::sendsEncrypted).contains(true);

        tunnel.advanceConfiguration(
                ALPHA,
                new EncryptionState(10, false, false, List.of(), List.of()),
                List.of(),
                true);

        assertThat(tunnel.nodeKey(ALPHA, 0, false)).map(NodeKey::sendsEncrypted).contains(false);
    }

    @Test
    void tearDownOpensPortsAndClearsPlan() throws IOException {
        writePlan(true);
        var tunnel = newTunnel();
        tunnel.start();
        tunnel.reconcile();
        assertThat(arePortsClosed).isTrue();

        tunnel.tearDown();
        tunnel.reconcile();
        tunnel.advanceConfiguration(
                ALPHA, encryptionState(Optional.empty(), List.of()), PEERS, true);

        assertThat(arePortsClosed).isFalse();
        assertThat(wireGuardSetupCount()).isEqualTo(1);
        assertThat(TunnelPlan.read(directory.resolve("peers"))).isEqualTo(TunnelPlan.NONE);
    }
}
