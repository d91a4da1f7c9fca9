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

/**
 * Prepares the WireGuard tunnel that encrypts cluster traffic, on a machine that is about to become
 * a node.
 */
final class TunnelSetup {
    private TunnelSetup() {}

    /** The tunnel supports only IPv4. */
    static boolean resolvesToIpv4(String address) {
        return LocalTunnel.resolveHost(address).filter(ip -> !ip.contains(":")).isPresent();
    }

    /**
     * Removes any tunnel that an earlier node left on this machine. Such a tunnel would make the
     * new node unreachable.
     */
    static void removeStaleTunnel() {
        Tunnel.removeFromKernel(LocalTunnel::runCommand);
    }

    static Optional<String> firewallHint(Path configFile) {
        return Tunnel.firewallHint(
                LocalTunnel::runCommand, LocalHost.intSetting(configFile, "belay.tunnel.port"));
    }

    /**
     * Detects WireGuard support. Throws if the result is inconclusive, so that a failed probe does
     * not silently disable encryption.
     */
    static WireGuard detectWireGuard(Path configFile) {
        return requireConclusive(
                LocalTunnel.detectWireGuard(
                        LocalHost.stringSetting(configFile, "belay.tunnel.program")));
    }

    static WireGuard requireConclusive(WireGuard result) {
        if (result.implementation() == WireGuard.Implementation.UNKNOWN) {
            throw new LocalHost.SetupException(
                    "Cannot determine whether this machine supports WireGuard encryption: %s. Run 'modprobe wireguard' and try again"
                            .formatted(result.reason()));
        }
        return result;
    }

    /**
     * Returns this machine's public key, or empty if WireGuard is unavailable. The key is created
     * on first use.
     */
    static Optional<String> publicKeyForJoining(Path configFile, Path tunnelDir)
            throws IOException {
        return detectWireGuard(configFile).isAvailable()
                ? Optional.of(TunnelKey.loadOrCreate(tunnelDir.resolve("key")).publicKey())
                : Optional.empty();
    }

    /**
     * Returns the tunnel configuration for a node that has just joined. The response's field
     * "changes" is the version number of the cluster's encryption state.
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
        // "closed" is true once all nodes encrypt their traffic and have closed their plaintext
        // ports. While it is false, the new node sends plaintext, because a peer may lack
        // WireGuard.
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
