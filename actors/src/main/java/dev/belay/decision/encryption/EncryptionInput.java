package dev.belay.decision.encryption;

import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.util.List;

/** A request that changes the encryption of traffic between nodes. */
public sealed interface EncryptionInput {
    @WireName("Choose")
    record SetEnabled(@WireName("on") boolean enabled) implements EncryptionInput {}

    /**
     * Disables encryption and removes the public key of an offline node that has lost its private
     * key. The other nodes then send plaintext to that node.
     */
    record ForgetKey(ServerName node) implements EncryptionInput {}

    /** Makes a node replace its key, for example because the key may be compromised. */
    @WireName("RenewKey")
    record RotateKey(ServerName node) implements EncryptionInput {}

    /**
     * Enables encryption unless it was already configured. Sent by the first node of a new cluster.
     */
    @WireName("Begin")
    record EnableByDefault() implements EncryptionInput {}

    /** Publishes a node's own key and encryption status. */
    @WireName("Tell")
    record PublishKey(NodeKey key) implements EncryptionInput {}

    /**
     * Registers the key of a joining node. Only the first key for each node is accepted, because
     * the join request travels in plaintext and an eavesdropper could replay it with a different
     * key.
     *
     * @param address the node's address on the cluster network
     * @param key the public key
     */
    record Admit(ServerName node, String address, String key) implements EncryptionInput {}

    /**
     * Closes the plaintext ports. The Raft leader sends this once all nodes encrypt their traffic.
     *
     * @param nodes all nodes of the cluster
     */
    @WireName("Close")
    record ClosePlaintextPorts(List<ServerName> nodes) implements EncryptionInput {
        public ClosePlaintextPorts {
            nodes = List.copyOf(nodes);
        }
    }
}
