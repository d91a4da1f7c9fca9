package dev.belay.feature.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests how long a node remains a WireGuard peer after it has been removed from the cluster. */
class RemovedPeersTest {
    private static final Set<ServerName> REMOVED_NODES = Set.of(new ServerName("alpha"));
    private static final int MANY_POLLS = 1000;

    private final RemovedPeers removedPeers = new RemovedPeers();

    private Set<ServerName> retainedPeersAfter(int polls, Optional<Set<String>> voters) {
        var retainedPeers = REMOVED_NODES;
        for (int i = 0; i < polls; i++) {
            retainedPeers = removedPeers.pollPeersToKeep(REMOVED_NODES, () -> voters);
        }
        return retainedPeers;
    }

    /**
     * If the removed node was the only Raft voter, it needs the connection to hand over the log to
     * its successor.
     */
    @Test
    void retainsRemovedNodeUntilItLosesItsVote() {
        assertThat(retainedPeersAfter(MANY_POLLS, Optional.of(Set.of("alpha", "bravo"))))
                .isEqualTo(REMOVED_NODES);
        assertThat(retainedPeersAfter(MANY_POLLS, Optional.empty()))
                .as("voters are unknown")
                .isEqualTo(REMOVED_NODES);
    }

    @Test
    void retainsRemovedNodeForGracePeriod() {
        var votersWithoutAlpha = Optional.of(Set.of("bravo"));

        assertThat(retainedPeersAfter(5, votersWithoutAlpha)).isEqualTo(REMOVED_NODES);
        assertThat(retainedPeersAfter(MANY_POLLS, votersWithoutAlpha)).isEmpty();
    }

    @Test
    void doesNotQueryVotersWhenNoNodeWasRemoved() {
        assertThat(
                        removedPeers.pollPeersToKeep(
                                Set.of(),
                                () -> {
                                    throw new AssertionError("the voters were queried");
                                }))
                .isEmpty();
    }
}
