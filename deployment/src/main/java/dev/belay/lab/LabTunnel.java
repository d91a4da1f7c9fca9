package dev.belay.lab;

import dev.belay.tunnel.TunnelKey;
import dev.belay.tunnel.TunnelPeer;
import dev.belay.tunnel.TunnelPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;

/**
 * Sets up the encrypted tunnel between the nodes of a {@link Lab} before they start. This class
 * creates each node's key pair and distributes the public keys.
 */
record LabTunnel(LabHandle lab) {

    void configure(LabState state) {
        try {
            var peers = new ArrayList<TunnelPeer>();
            for (var node : state.nodes()) {
                var publicKey =
                        TunnelKey.loadOrCreate(tunnelDirectory(node).resolve("key")).publicKey();
                peers.add(new TunnelPeer(node.name(), node.clusterAddress(), publicKey, true));
            }
            for (var node : state.nodes()) {
                var otherPeers =
                        peers.stream().filter(peer -> !peer.name().equals(node.name())).toList();
                new TunnelPlan(0, otherPeers, true).write(tunnelDirectory(node).resolve("peers"));
            }
        } catch (IOException e) {
            throw new LabException("cannot write the nodes' keys: " + e.getMessage(), e);
        }
    }

    private Path tunnelDirectory(LabState.Node node) {
        return lab.files(node.name()).dataDirectory().resolve("tunnel");
    }
}
