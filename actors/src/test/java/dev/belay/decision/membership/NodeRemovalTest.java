package dev.belay.decision.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.Votes;
import dev.belay.decision.server.Losses;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class NodeRemovalTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final Votes ALL = new Votes(List.of(ALPHA, BRAVO), List.of());
    private static final ServerState UNKNOWN = new ServerState.Unknown();
    private static final ServerState LIVE =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, new Incarnation(1), "boot", 1024, Optional.empty()),
                    Map.of(),
                    Losses.NONE,
                    Optional.empty());

    private static String refusal(
            boolean reachable, boolean onlyVoter, Votes votes, ServerState state) {
        return new NodeRemoval(ALPHA, reachable, onlyVoter, votes, state, false)
                .refusal(List.of())
                .orElse("");
    }

    @Test
    void aVoterStaysWhileTheClusterLogNeedsIt() {
        assertThat(refusal(true, false, ALL, UNKNOWN)).isEmpty();
        assertThat(refusal(true, true, ALL, UNKNOWN)).contains("only voting node");
        assertThat(refusal(true, false, new Votes(ALL.voters(), List.of(BRAVO)), UNKNOWN))
                .contains("bravo is unreachable");
        assertThat(refusal(false, false, new Votes(ALL.voters(), List.of(ALPHA)), UNKNOWN))
                .isEmpty();
    }

    @Test
    void aServerStaysWhileItMayRunVms() {
        assertThat(refusal(true, false, ALL, LIVE)).contains("belay server maintenance alpha");
        assertThat(refusal(false, false, ALL, LIVE)).contains("not been fenced");
    }
}
