package dev.belay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A plan lists a node's WireGuard peers and says whether its unencrypted ports are closed. The last
 * argument of {@link TunnelPlan#nextPlan} holds the keys of the peers that have replied through the
 * tunnel.
 */
class TunnelPlanTest {
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final ServerName CHARLIE = new ServerName("charlie");
    private static final List<ServerName> PEERS = List.of(BRAVO, CHARLIE);

    @TempDir private Path directory;

    private static String publicKey(ServerName node) {
        return (node.value() + "A".repeat(43)).substring(0, 43) + "=";
    }

    private static NodeKey nodeKey(ServerName node, boolean sendsEncrypted, boolean portsClosed) {
        return new NodeKey(node, "10.0.0.12", publicKey(node), sendsEncrypted, portsClosed);
    }

    private static TunnelPeer peer(ServerName node, boolean sendsEncrypted) {
        return new TunnelPeer(node.value(), "10.0.0.12", publicKey(node), sendsEncrypted);
    }

    @Test
    void encryptsTrafficOnlyToPeersThatReplied() {
        var state =
                new EncryptionState(
                        3,
                        true,
                        false,
                        List.of(nodeKey(BRAVO, false, false), nodeKey(CHARLIE, false, false)),
                        List.of());

        var receiveOnlyPlan = TunnelPlan.NONE.nextPlan(state, PEERS, List.of());
        assertThat(receiveOnlyPlan)
                .isEqualTo(
                        new TunnelPlan(
                                3, List.of(peer(BRAVO, false), peer(CHARLIE, false)), false));

        var sendingPlan = receiveOnlyPlan.nextPlan(state, PEERS, List.of(publicKey(BRAVO)));
        assertThat(sendingPlan.peers()).containsExactly(peer(BRAVO, true), peer(CHARLIE, false));

        // A peer that temporarily stops replying does not cause a fallback to plaintext.
        assertThat(sendingPlan.nextPlan(state, PEERS, List.of())).isEqualTo(sendingPlan);
    }

    @Test
    void closesPortsOnceAllNodesEncrypt() {
        var state =
                new EncryptionState(
                        9,
                        true,
                        true,
                        List.of(nodeKey(BRAVO, true, false), nodeKey(CHARLIE, true, true)),
                        List.of());

        assertThat(TunnelPlan.NONE.nextPlan(state, PEERS, List.of()))
                .isEqualTo(
                        new TunnelPlan(9, List.of(peer(BRAVO, true), peer(CHARLIE, true)), true));
    }

    /**
     * A second node may join before the request for encryption is committed. Such a node starts out
     * sending plaintext, so closed ports would lock it out.
     */
    @Test
    void firstNodeKeepsPortsOpenUntilAllNodesEncrypt() {
        var encryptionRequested = new EncryptionState(1, true, false, List.of(), List.of());

        assertThat(TunnelPlan.BOOTSTRAP.nextPlan(encryptionRequested, List.of(BRAVO), List.of()))
                .isEqualTo(new TunnelPlan(1, List.of(), false));
    }

    @Test
    void sendsPlaintextOnlyAfterAllPeersHaveOpenedPorts() {
        var initialPlan = new TunnelPlan(9, List.of(peer(BRAVO, true), peer(CHARLIE, true)), true);
        var onePeerClosed =
                new EncryptionState(
                        10,
                        false,
                        false,
                        List.of(nodeKey(BRAVO, true, true), nodeKey(CHARLIE, true, false)),
                        List.of());

        var portsOpenPlan = initialPlan.nextPlan(onePeerClosed, PEERS, List.of());
        assertThat(portsOpenPlan.portsClosed()).isFalse();
        assertThat(portsOpenPlan.peers()).allMatch(TunnelPeer::requiresEncryption);

        var allPeersOpen =
                new EncryptionState(
                        11,
                        false,
                        false,
                        List.of(nodeKey(BRAVO, true, false), nodeKey(CHARLIE, true, false)),
                        List.of());
        var plaintextPlan = portsOpenPlan.nextPlan(allPeersOpen, PEERS, List.of());
        // The node still accepts encrypted traffic from its peers.
        assertThat(plaintextPlan.peers()).hasSize(2).noneMatch(TunnelPeer::requiresEncryption);

        var encryptionOff =
                new EncryptionState(
                        13,
                        false,
                        false,
                        List.of(nodeKey(BRAVO, false, false), nodeKey(CHARLIE, false, false)),
                        List.of());
        assertThat(plaintextPlan.nextPlan(encryptionOff, PEERS, List.of()).peers()).isEmpty();
    }

    @Test
    void dropsRemovedNodeFromPeers() {
        var state =
                new EncryptionState(
                        9,
                        true,
                        true,
                        List.of(nodeKey(BRAVO, true, true), nodeKey(CHARLIE, true, true)),
                        List.of());

        assertThat(TunnelPlan.NONE.nextPlan(state, List.of(BRAVO), List.of()).peers())
                .containsExactly(peer(BRAVO, true));
    }

    /**
     * A removed peer is kept because Raft may still need its vote. It is dropped when a new node
     * takes over its address.
     */
    @Test
    void tracksRemovedPeerUntilItsAddressIsReused() {
        var delta = new ServerName("delta");
        var plan =
                new TunnelPlan(
                        9,
                        List.of(
                                peer(BRAVO, true),
                                new TunnelPeer("charlie", "10.0.0.13", publicKey(CHARLIE), true)),
                        true);
        var bravoEntry = nodeKey(BRAVO, true, true);

        assertThat(
                        plan.removedPeers(
                                new EncryptionState(9, true, true, List.of(bravoEntry), List.of()),
                                List.of(BRAVO)))
                .containsExactly(CHARLIE);
        assertThat(
                        plan.removedPeers(
                                new EncryptionState(
                                        10,
                                        true,
                                        true,
                                        List.of(
                                                bravoEntry,
                                                new NodeKey(
                                                        delta,
                                                        "10.0.0.13",
                                                        publicKey(delta),
                                                        true,
                                                        true)),
                                        List.of()),
                                List.of(BRAVO, delta)))
                .isEmpty();
    }

    @Test
    void keepsKeyFromJoinResponseUntilPeerPublishesKey() {
        var joinPlan = new TunnelPlan(0, List.of(peer(BRAVO, true), peer(CHARLIE, true)), true);
        var state =
                new EncryptionState(2, true, false, List.of(nodeKey(BRAVO, true, true)), List.of());

        assertThat(joinPlan.nextPlan(state, PEERS, List.of()))
                .isEqualTo(new TunnelPlan(2, joinPlan.peers(), true));
    }

    /**
     * During key rotation, a peer uses its new key before the cluster state lists that key as
     * current.
     */
    @Test
    void switchesToNextKeyOncePeerUsesIt() {
        var nextKey = "N".repeat(43) + "=";
        var bravoEntry = nodeKey(BRAVO, true, true);
        var state =
                new EncryptionState(
                        9,
                        true,
                        true,
                        List.of(
                                new NodeKey(
                                        BRAVO,
                                        bravoEntry.address(),
                                        bravoEntry.key(),
                                        true,
                                        true,
                                        Optional.of(nextKey))),
                        List.of());

        var initialPlan = TunnelPlan.NONE.nextPlan(state, PEERS, List.of());
        assertThat(initialPlan.peers())
                .singleElement()
                .extracting(TunnelPeer::nextKey)
                .isEqualTo(Optional.of(nextKey));
        assertThat(initialPlan.withRotatedKeys(List.of(publicKey(BRAVO)))).isEqualTo(initialPlan);

        var rotatedPlan = initialPlan.withRotatedKeys(List.of(nextKey));
        assertThat(rotatedPlan.peers())
                .containsExactly(new TunnelPeer("bravo", bravoEntry.address(), nextKey, true));
        assertThat(rotatedPlan.nextPlan(state, PEERS, List.of())).isEqualTo(rotatedPlan);
    }

    @Test
    void roundTripsThroughFile() throws IOException {
        var file = directory.resolve("tunnel/peers");
        var rotatingPeer =
                new TunnelPeer(
                        "delta",
                        "10.0.0.14",
                        publicKey(BRAVO),
                        true,
                        Optional.of(publicKey(CHARLIE)));
        var plan =
                new TunnelPlan(
                        12, List.of(peer(BRAVO, true), peer(CHARLIE, false), rotatingPeer), true);
        plan.write(file);

        assertThat(TunnelPlan.read(file)).isEqualTo(plan);
        assertThat(TunnelPlan.read(directory.resolve("none"))).isEqualTo(TunnelPlan.NONE);
    }

    @Test
    void rejectsFileWithInvalidLine() throws IOException {
        var file = directory.resolve("peers");
        Files.writeString(file, "changes 3\nbravo 10.0.0.12 AAAA speaks\n");

        assertThatThrownBy(() -> TunnelPlan.read(file)).hasMessageContaining("invalid line");
    }
}
