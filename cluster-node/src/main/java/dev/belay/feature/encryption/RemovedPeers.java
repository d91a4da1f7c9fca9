package dev.belay.feature.encryption;

import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Tells how long nodes that were removed are still heard by the tunnel: Raft needs their votes
 * until it does without them, and then they have to hear that they are out.
 */
final class RemovedPeers {
    /** A node that is out asks each second, and then takes its leave within some more. */
    private static final int GRACE_POLLS = 20;

    private Set<ServerName> previouslyRemoved = Set.of();
    private int elapsedPolls;

    /**
     * Looks once, as somebody has to do each second.
     *
     * @param removed the nodes that are heard, and no longer in the list
     * @param voters finds the names of all whose votes count, by the word of a majority; empty:
     *     nobody says so. It is asked only if somebody was removed
     * @return who is still to be heard
     */
    Set<ServerName> poll(Set<ServerName> removed, Supplier<Optional<Set<String>>> voters) {
        boolean noLongerVoting =
                !removed.isEmpty()
                        && voters.get()
                                .filter(voterNames ->
                                        removed.stream()
                                                .noneMatch(node -> voterNames.contains(node.value())))
                                .isPresent();
        elapsedPolls = noLongerVoting && removed.equals(previouslyRemoved) ? elapsedPolls + 1 : 0;
        previouslyRemoved = removed;
        return elapsedPolls > GRACE_POLLS ? Set.of() : removed;
    }
}
