package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Optional;

/**
 * Which nodes' APIs answer anybody who reaches them, as each says of itself over its {@link
 * Lifeline}. For people: nothing is decided by it.
 */
public final class OpenEndpoints extends PeerPoller<Boolean> {
    private volatile boolean own;

    /**
     * @param port that of the other nodes' lifelines
     * @param own whether this node's API answers anybody
     */
    public OpenEndpoints(NodeDirectory directory, int port, boolean own) {
        super(directory, port, Lifeline.ASK_ENDPOINT, Eviction.IF_UNREACHABLE_OR_INVALID);
        this.own = own;
    }

    public void ownIs(boolean isOpen) {
        own = isOpen;
    }

    /**
     * Whether that node's API answers anybody; empty: the node does not answer, or is too old to
     * know.
     */
    public Optional<Boolean> isOpen(ServerName node) {
        return node.equals(directory.self()) ? Optional.of(own) : cached(node);
    }

    @Override
    Optional<Boolean> onReply(ServerName peer, String reply, Duration roundTrip) {
        boolean isOpen = reply.equals(Lifeline.OPEN);
        return isOpen || reply.equals(Lifeline.GUARDED) ? Optional.of(isOpen) : Optional.empty();
    }
}
