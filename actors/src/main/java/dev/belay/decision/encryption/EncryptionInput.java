package dev.belay.decision.encryption;

import dev.belay.model.WireName;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import java.util.List;

/** What is said about the encryption of what nodes say to each other. */
public sealed interface EncryptionInput {
    /** An operator wants it, or no longer. */
    @WireName("Choose") record SetEnabled(@WireName("on") boolean enabled) implements EncryptionInput {}

    /**
     * An operator wants it no longer, as a node that is off has lost its key: the others speak
     * readably to that node from now on.
     */
    record ForgetKey(ServerName node) implements EncryptionInput {}

    /** An operator wants a node to have another key, as somebody may have read the old one. */
    record RenewKey(ServerName node) implements EncryptionInput {}

    /** The first node of a new cluster wants it, unless somebody has chosen already. */
    @WireName("Begin") record EnableByDefault() implements EncryptionInput {}

    /** A node tells of itself. */
    @WireName("Tell") record PublishKey(NodeKey key) implements EncryptionInput {}

    /**
     * A machine that joins tells its key. That crosses the network readably, so a node is admitted
     * with one key only: whoever overheard it could say the same with another one.
     *
     * @param address on the cluster's network
     * @param key its public half
     */
    record Admit(ServerName node, String address, String key) implements EncryptionInput {}

    /**
     * Whoever leads the journal sees that all nodes speak encrypted.
     *
     * @param nodes all of the cluster
     */
    @WireName("Close") record ClosePlaintextPorts(List<ServerName> nodes) implements EncryptionInput {
        public ClosePlaintextPorts {
            nodes = List.copyOf(nodes);
        }
    }
}
