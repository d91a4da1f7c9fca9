package dev.belay.feature.encryption;

import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Decides how long a node that was removed from the cluster remains a WireGuard peer. Raft needs
 * the node's vote until it has finished changing the set of voters. The node then gets a grace
 * period in which to detect its removal.
 */
final class RemovedPeers {
    /**
     * The length of the grace period. A removed node checks its membership every second, and then
     * needs a few more seconds to leave.
     */
    private static final int GRACE_POLLS = 20;

    private Set<ServerName> previouslyRemoved = Set.of();
    private int elapsedPolls;

    /**
     * Advances the grace period. The caller must invoke this method once per second.
     *
     * @param removed the tunnel peers that are no longer members
     * @param voters returns the current Raft voters, or empty if no quorum confirms them; called
     *     only if {@code removed} is not empty
     */
    Set<ServerName> pollPeersToKeep(
            Set<ServerName> removed, Supplier<Optional<Set<String>>> voters) {
        boolean noLongerVoting =
                !removed.isEmpty()
                        && voters.get()
                                .filter(voterNames ->
                                        removed.stream()
                                                .noneMatch(
                                                        node -> voterNames.contains(node.value())))
                                .isPresent();
        elapsedPolls = noLongerVoting && removed.equals(previouslyRemoved) ? elapsedPolls + 1 : 0;
        previouslyRemoved = removed;
        return elapsedPolls > GRACE_POLLS ? Set.of() : removed;
    }
}
