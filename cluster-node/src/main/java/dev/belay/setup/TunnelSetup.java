package dev.belay.setup;

import com.typesafe.config.Config;
import dev.belay.model.ServerName;
import dev.belay.node.LocalTunnel;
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
    static boolean resolvesToIpv4(String address) {
        return LocalTunnel.resolve(address).filter(ip -> !ip.contains(":")).isPresent();
    }

    /**
     * Before this machine becomes a node: one that was here before may have left its tunnel in the
     * kernel, by which nobody would hear the new one.
     */
    static void removeStaleTunnel() {
        Tunnel.removeFromKernel(LocalTunnel::run);
    }

    /** See {@link Tunnel#firewallHint}. */
    static Optional<String> firewallHint(Path configFile) {
        return Tunnel.firewallHint(LocalTunnel::run, LocalHost.intSetting(configFile, "belay.tunnel.port"));
    }

    /** Probes once, and refuses rather than go on unencrypted on a guess. */
    static WireGuard detectWireGuard(Path configFile) {
        return requireConclusive(LocalTunnel.detectWireGuard(LocalHost.stringSetting(configFile, "belay.tunnel.program")));
    }

    static WireGuard requireConclusive(WireGuard result) {
        if (result.implementation() == WireGuard.Implementation.UNKNOWN) {
            throw new LocalHost.SetupException(
                    "Cannot determine whether this machine supports WireGuard encryption: %s. Run 'modprobe wireguard' and try again"
                            .formatted(result.reason()));
        }
        return result;
    }

    /** The public half of this machine's key; empty: it cannot encrypt. */
    static Optional<String> publicKeyForJoining(Path configFile, Path tunnelDir) throws IOException {
        return detectWireGuard(configFile).isAvailable()
                ? Optional.of(TunnelKey.loadOrCreate(tunnelDir.resolve("key")).publicKey())
                : Optional.empty();
    }

    /**
     * What a node that has just joined begins with.
     *
     * @param joinResponse the cluster's answer
     */
    static TunnelPlan initialPlan(Config joinResponse, ServerName self) {
        if (!joinResponse.hasPath("encryption")) {
            return TunnelPlan.NONE;
        }
        var encryption = joinResponse.getConfig("encryption");
        var keys = encryption.getConfigList("keys");
        if (keys.stream().noneMatch(key -> key.getString("node").equals(self.value()))) {
            return new TunnelPlan(encryption.getLong("changes"), List.of(), false);
        }
        // Unless all nodes speak encrypted, one of them may have no WireGuard.
        boolean isEncryptionEnforced = encryption.getBoolean("closed");
        return new TunnelPlan(
                encryption.getLong("changes"),
                keys.stream()
                        .filter(key -> !key.getString("node").equals(self.value()))
                        .map(key ->
                                new TunnelPeer(
                                        key.getString("node"),
                                        key.getString("address"),
                                        key.getString("key"),
                                        isEncryptionEnforced))
                        .toList(),
                isEncryptionEnforced);
    }
}
