package dev.belay.persistence.raft;

import java.util.Collection;
import java.util.Optional;

/**
 * Raft's names for voters. A node that gets a vote again, or for the first time in a cluster that
 * grew, has a number behind its name, {@code bravo.2}, that nobody had before: a voter that lost
 * its data must not be taken for the one that had it.
 */
final class VoterIds {
    private static final char SUFFIX_SEPARATOR = '.';

    private VoterIds() {}

    /** The name of the node that has this vote. */
    static String nodeName(String id) {
        int end = id.indexOf(SUFFIX_SEPARATOR);
        return end < 0 ? id : id.substring(0, end);
    }

    /** A node's vote among these; empty: it has none. */
    static Optional<String> findForNode(String node, Collection<String> ids) {
        return ids.stream().filter(id -> nodeName(id).equals(node)).findFirst();
    }
}
