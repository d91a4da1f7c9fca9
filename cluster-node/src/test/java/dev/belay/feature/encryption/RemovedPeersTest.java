package dev.belay.feature.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RemovedPeersTest {
    private static final Set<ServerName> ALPHA = Set.of(new ServerName("alpha"));
    private static final int LONG = 1000;

    private final RemovedPeers farewells = new RemovedPeers();

    private Set<ServerName> heardAfter(int looks, Optional<Set<String>> voters) {
        var heard = ALPHA;
        for (int i = 0; i < looks; i++) {
            heard = farewells.look(ALPHA, () -> voters);
        }
        return heard;
    }

    /** Whoever voted alone hands the journal over, and needs the next voter's answer for that. */
    @Test
    void aRemovedNodeIsHeardForAsLongAsItsVoteCounts() {
        assertThat(heardAfter(LONG, Optional.of(Set.of("alpha", "bravo")))).isEqualTo(ALPHA);
        assertThat(heardAfter(LONG, Optional.empty())).as("nobody knows").isEqualTo(ALPHA);
    }

    @Test
    void itHearsThatItIsOutBeforeNobodyHearsItAnyMore() {
        var without = Optional.of(Set.of("bravo"));

        assertThat(heardAfter(5, without)).isEqualTo(ALPHA);
        assertThat(heardAfter(LONG, without)).isEmpty();
    }

    @Test
    void nobodyIsAskedForVotersWhileNobodyLeaves() {
        assertThat(
                        farewells.look(
                                Set.of(),
                                () -> {
                                    throw new AssertionError("somebody was asked");
                                }))
                .isEmpty();
    }
}
