package dev.belay.decision.encryption;

import dev.belay.model.ServerName;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Whether nodes speak encrypted to each other, and by whose keys.
 *
 * @param changes how many events made it: of two the one with more is newer
 * @param wanted whether they shall
 * @param closed whether all do, so that nobody need be heard who does not
 * @param keys those of nodes that were removed, too: who needs them asks for its own neighbours'
 * @param renewals the nodes that shall make themselves another key, and have not begun
 */
public record Encryption(
        long changes,
        boolean wanted,
        boolean closed,
        List<NodeKey> keys,
        List<ServerName> renewals) {
    public static final Encryption NEW = new Encryption(0, false, false, List.of(), List.of());

    public Encryption {
        keys = List.copyOf(keys);
        renewals = List.copyOf(renewals);
    }

    /**
     * What a node tells of itself.
     *
     * @param address on the cluster's network
     * @param key its public half
     * @param speaks whether it says all that it says to other nodes encrypted
     * @param closed whether it hears nobody who does not
     * @param next the one that it will have as soon as the others know it
     */
    public record NodeKey(
            ServerName node,
            String address,
            String key,
            boolean speaks,
            boolean closed,
            Optional<String> next) {
        /** A node that keeps its key. */
        public NodeKey(
                ServerName node, String address, String key, boolean speaks, boolean closed) {
            this(node, address, key, speaks, closed, Optional.empty());
        }

        Stream<String> all() {
            return Stream.concat(Stream.of(key), next.stream());
        }
    }

    public Optional<NodeKey> of(ServerName node) {
        return keys.stream().filter(key -> key.node().equals(node)).findFirst();
    }

    /** Whether each of these nodes speaks encrypted. */
    public boolean isSpokenBy(Collection<ServerName> nodes) {
        return nodes.stream().allMatch(node -> of(node).filter(NodeKey::speaks).isPresent());
    }
}
