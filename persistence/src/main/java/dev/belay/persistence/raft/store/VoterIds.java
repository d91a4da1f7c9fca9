package dev.belay.persistence.raft.store;

import java.util.Collection;
import java.util.Optional;

/**
 * Maps between Raft voter IDs and node names. A voter that is added to an existing cluster gets a
 * unique numeric suffix, as in {@code bravo.2}. It starts with an empty log, so it must never be
 * mistaken for an earlier voter with the same node name.
 */
public final class VoterIds {
    private static final char SUFFIX_SEPARATOR = '.';

    private VoterIds() {}

    public static String nodeName(String id) {
        int end = id.indexOf(SUFFIX_SEPARATOR);
        return end < 0 ? id : id.substring(0, end);
    }

    public static Optional<String> findForNode(String node, Collection<String> ids) {
        return ids.stream().filter(id -> nodeName(id).equals(node)).findFirst();
    }
}
