package dev.belay.tunnel;

import java.util.Optional;

/**
 * Another cluster node, as a WireGuard peer of this node.
 *
 * @param address the peer's IPv4 address on the cluster network
 * @param key the peer's public key
 * @param requiresEncryption whether this node encrypts its traffic to the peer; encrypted traffic
 *     from the peer is accepted either way
 * @param nextKey the public key that the peer will use after its pending key rotation
 */
public record TunnelPeer(
        String name,
        String address,
        String key,
        boolean requiresEncryption,
        Optional<String> nextKey) {
    public TunnelPeer(String name, String address, String key, boolean sendEncrypted) {
        this(name, address, key, sendEncrypted, Optional.empty());
    }

    TunnelPeer withRotatedKey() {
        return new TunnelPeer(name, address, nextKey.orElse(key), requiresEncryption);
    }

    public TunnelPeer withAddress(String newAddress) {
        return new TunnelPeer(name, newAddress, key, requiresEncryption, nextKey);
    }
}
