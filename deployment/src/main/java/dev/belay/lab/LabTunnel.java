package dev.belay.lab;

import dev.belay.tunnel.TunnelKey;
import dev.belay.tunnel.TunnelPeer;
import dev.belay.tunnel.TunnelPlan;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;

/** Gives the nodes of a lab keys, and each the others' public halves, before they start. */
record LabTunnel(LabHandle lab) {

    void plan(LabState state) {
        try {
            var peers = new ArrayList<TunnelPeer>();
            for (var node : state.nodes()) {
                var key = TunnelKey.of(folder(node).resolve("key")).inPublic();
                peers.add(new TunnelPeer(node.name(), node.clusterAddress(), key, true));
            }
            for (var node : state.nodes()) {
                var others =
                        peers.stream().filter(peer -> !peer.name().equals(node.name())).toList();
                new TunnelPlan(0, others, true).write(folder(node).resolve("peers"));
            }
        } catch (IOException e) {
            throw new LabException("cannot write the nodes' keys: " + e.getMessage(), e);
        }
    }

    private Path folder(LabState.Node node) {
        return lab.files(node.name()).data().resolve("tunnel");
    }
}
