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
    private static final int LOOKS = 20;

    private Set<ServerName> leaving = Set.of();
    private int looks;

    /**
     * Looks once, as somebody has to do each second.
     *
     * @param removed the nodes that are heard, and no longer in the list
     * @param voters finds the names of all whose votes count, by the word of a majority; empty:
     *     nobody says so. It is asked only if somebody was removed
     * @return who is still to be heard
     */
    Set<ServerName> look(Set<ServerName> removed, Supplier<Optional<Set<String>>> voters) {
        boolean isOver =
                !removed.isEmpty()
                        && voters.get()
                                .filter(counted ->
                                        removed.stream()
                                                .noneMatch(node -> counted.contains(node.value())))
                                .isPresent();
        looks = isOver && removed.equals(leaving) ? looks + 1 : 0;
        leaving = removed;
        return looks > LOOKS ? Set.of() : removed;
    }
}
