package dev.belay.setup;

import com.typesafe.config.Config;
import dev.belay.model.ServerName;
import dev.belay.node.OwnTunnel;
import dev.belay.tunnel.Tunnel;
import dev.belay.tunnel.TunnelKey;
import dev.belay.tunnel.TunnelPeer;
import dev.belay.tunnel.TunnelPlan;
import dev.belay.tunnel.WireGuard;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/** Prepares cluster encryption on a machine that is about to become a node. */
final class TunnelSetup {
    private TunnelSetup() {}

    /** Whether WireGuard could reach others from this address: it does so over IPv4 only. */
    static boolean isUsable(String address) {
        return OwnTunnel.numeric(address).filter(number -> !number.contains(":")).isPresent();
    }

    /**
     * Before this machine becomes a node: one that was here before may have left its tunnel in the
     * kernel, by which nobody would hear the new one.
     */
    static void clear() {
        Tunnel.clear(OwnTunnel::run);
    }

    /** See {@link Tunnel#suspicion}. */
    static Optional<String> suspicion(Path config) {
        return Tunnel.suspicion(OwnTunnel::run, LocalHost.number(config, "belay.tunnel.port"));
    }

    /** Probes once, and refuses rather than go on unencrypted on a guess. */
    static WireGuard here(Path config) {
        return certain(OwnTunnel.wireGuard(LocalHost.text(config, "belay.tunnel.program")));
    }

    static WireGuard certain(WireGuard probed) {
        if (probed.engine() == WireGuard.Engine.UNKNOWN) {
            throw new LocalHost.Refusal(
                    "Cannot determine whether this machine supports WireGuard encryption: %s. Run 'modprobe wireguard' and try again"
                            .formatted(probed.why()));
        }
        return probed;
    }

    /** The public half of this machine's key; empty: it cannot encrypt. */
    static Optional<String> keyForJoining(Path config, Path folder) throws IOException {
        return here(config).works()
                ? Optional.of(TunnelKey.of(folder.resolve("key")).inPublic())
                : Optional.empty();
    }

    /**
     * What a node that has just joined begins with.
     *
     * @param welcome the cluster's answer
     */
    static TunnelPlan plan(Config welcome, ServerName self) {
        if (!welcome.hasPath("encryption")) {
            return TunnelPlan.NONE;
        }
        var encryption = welcome.getConfig("encryption");
        var keys = encryption.getConfigList("keys");
        if (keys.stream().noneMatch(key -> key.getString("node").equals(self.value()))) {
            return new TunnelPlan(encryption.getLong("changes"), List.of(), false);
        }
        // Unless all nodes speak encrypted, one of them may have no WireGuard.
        boolean closed = encryption.getBoolean("closed");
        return new TunnelPlan(
                encryption.getLong("changes"),
                keys.stream()
                        .filter(key -> !key.getString("node").equals(self.value()))
                        .map(key ->
                                new TunnelPeer(
                                        key.getString("node"),
                                        key.getString("address"),
                                        key.getString("key"),
                                        closed))
                        .toList(),
                closed);
    }
}
