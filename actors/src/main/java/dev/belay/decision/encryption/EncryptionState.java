package dev.belay.decision.encryption;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Whether nodes speak encrypted to each other, and by whose keys.
 *
 * @param version how many events made it: of two the one with more is newer
 * @param enabled whether they shall
 * @param plaintextClosed whether all do, so that nobody need be heard who does not
 * @param keys those of nodes that were removed, too: who needs them asks for its own neighbours'
 * @param pendingRenewals the nodes that shall make themselves another key, and have not begun
 */
public record EncryptionState(
        @WireName("changes") long version,
        @WireName("wanted") boolean enabled,
        @WireName("closed") boolean plaintextClosed,
        List<NodeKey> keys,
        @WireName("renewals") List<ServerName> pendingRenewals) {
    public static final EncryptionState INITIAL = new EncryptionState(0, false, false, List.of(), List.of());

    public EncryptionState {
        keys = List.copyOf(keys);
        pendingRenewals = List.copyOf(pendingRenewals);
    }

    /**
     * What a node tells of itself.
     *
     * @param address on the cluster's network
     * @param key its public half
     * @param sendsEncrypted whether it says all that it says to other nodes encrypted
     * @param plaintextClosed whether it hears nobody who does not
     * @param nextKey the one that it will have as soon as the others know it
     */
    public record NodeKey(
            ServerName node,
            String address,
            String key,
            @WireName("speaks") boolean sendsEncrypted,
            @WireName("closed") boolean plaintextClosed,
            @WireName("next") Optional<String> nextKey) {
        /** A node that keeps its key. */
        public NodeKey(
                ServerName node, String address, String key, boolean sendsEncrypted, boolean plaintextClosed) {
            this(node, address, key, sendsEncrypted, plaintextClosed, Optional.empty());
        }

        Stream<String> allKeys() {
            return Stream.concat(Stream.of(key), nextKey.stream());
        }
    }

    public Optional<NodeKey> keyOf(ServerName node) {
        return keys.stream().filter(key -> key.node().equals(node)).findFirst();
    }

    /** Whether each of these nodes speaks encrypted. */
    public boolean areAllSendingEncrypted(Collection<ServerName> nodes) {
        return nodes.stream().allMatch(node -> keyOf(node).filter(NodeKey::sendsEncrypted).isPresent());
    }
}
