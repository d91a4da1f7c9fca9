package dev.belay.tunnel;

import java.util.Optional;

/**
 * Another node, as the tunnel knows it.
 *
 * @param address on the cluster's network, IPv4
 * @param key its public half
 * @param sendEncrypted whether this node says nothing to it that is not encrypted; else it only hears it
 *     by the tunnel, too
 * @param nextKey the public half of the key that it is about to take
 */
public record TunnelPeer(
        String name, String address, String key, boolean sendEncrypted, Optional<String> nextKey) {
    /** One that keeps its key. */
    public TunnelPeer(String name, String address, String key, boolean sendEncrypted) {
        this(name, address, key, sendEncrypted, Optional.empty());
    }

    /** The same node with the key that it has taken. */
    TunnelPeer withRotatedKey() {
        return new TunnelPeer(name, address, nextKey.orElse(key), sendEncrypted);
    }
}
