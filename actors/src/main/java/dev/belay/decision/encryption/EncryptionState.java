package dev.belay.decision.encryption;

import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The state of the encryption between nodes, including each node's public key.
 *
 * @param version the number of events applied; a higher value means a newer state
 * @param mayClosePlaintextPorts whether nodes may close their plaintext ports. This is allowed once
 *     all nodes encrypt their traffic.
 * @param keys the published keys. The list may still contain the keys of removed nodes, which
 *     callers must ignore.
 * @param pendingRotations the nodes that were asked for a new key and have not generated it yet
 */
public record EncryptionState(
        @WireName("changes") long version,
        @WireName("wanted") boolean enabled,
        @WireName("closed") boolean mayClosePlaintextPorts,
        List<NodeKey> keys,
        @WireName("renewals") List<ServerName> pendingRotations) {
    public static final EncryptionState INITIAL =
            new EncryptionState(0, false, false, List.of(), List.of());

    public EncryptionState {
        keys = List.copyOf(keys);
        pendingRotations = List.copyOf(pendingRotations);
    }

    /**
     * The key and encryption status that a node has published.
     *
     * @param address the node's address on the cluster network
     * @param key the public key
     * @param sendsEncrypted whether the node encrypts all traffic to other nodes
     * @param portsClosed whether the node rejects plaintext traffic
     * @param nextKey the key that the node will switch to once the other nodes have it
     */
    public record NodeKey(
            ServerName node,
            String address,
            String key,
            @WireName("speaks") boolean sendsEncrypted,
            @WireName("closed") boolean portsClosed,
            @WireName("next") Optional<String> nextKey) {
        public NodeKey(
                ServerName node,
                String address,
                String key,
                boolean sendsEncrypted,
                boolean portsClosed) {
            this(node, address, key, sendsEncrypted, portsClosed, Optional.empty());
        }

        Stream<String> allKeys() {
            return Stream.concat(Stream.of(key), nextKey.stream());
        }
    }

    public Optional<NodeKey> keyOf(ServerName node) {
        return keys.stream().filter(key -> key.node().equals(node)).findFirst();
    }

    public boolean areAllSendingEncrypted(Collection<ServerName> nodes) {
        return nodes.stream()
                .allMatch(node -> keyOf(node).filter(NodeKey::sendsEncrypted).isPresent());
    }
}
