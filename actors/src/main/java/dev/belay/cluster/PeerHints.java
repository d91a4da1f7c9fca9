package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.util.OptionalLong;

/**
 * What this node knows about the others without asking them. Hints only save work and prove nothing
 * (safety rule 42). No method blocks, and the defaults mean that nothing is known.
 */
public interface PeerHints {
    PeerHints NONE = new PeerHints() {};

    /**
     * Returns whether the peer's process runs and the network is intact, however slow the peer is.
     */
    default boolean isAlive(ServerName peer) {
        return false;
    }

    /** Returns whether most voters are connected, but lack CPU time. */
    default boolean isQuorumStarved() {
        return false;
    }

    /**
     * Returns whether most voters are connected, but may respond late. They either lack CPU time,
     * or are busy with the recent loss of a node.
     */
    default boolean isQuorumBusy() {
        return false;
    }

    /** Returns how far the voters' logs have progressed, or empty unless most of them tell. */
    default OptionalLong logProgress() {
        return OptionalLong.empty();
    }
}
