package dev.belay.decision.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class NodeRemovalCheckTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final QuorumStatus ALL_REACHABLE =
            new QuorumStatus(List.of(ALPHA, BRAVO), List.of());
    private static final ServerState NEVER_ADMITTED = new ServerState.Unknown();
    private static final ServerState LIVE_SERVER =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, new Incarnation(1), "boot", 1024, Optional.empty()),
                    Map.of(),
                    FailureHistory.NONE,
                    Optional.empty());

    private static String refusalToRemoveAlpha(
            boolean reachable, boolean onlyVoter, QuorumStatus quorum, ServerState state) {
        return new NodeRemovalCheck(ALPHA, reachable, onlyVoter, quorum, state, false)
                .refusalReason(List.of())
                .orElse("");
    }

    @Test
    void refusesToRemoveVoterNeededForQuorum() {
        assertThat(refusalToRemoveAlpha(true, false, ALL_REACHABLE, NEVER_ADMITTED)).isEmpty();
        assertThat(refusalToRemoveAlpha(true, true, ALL_REACHABLE, NEVER_ADMITTED))
                .contains("only voting node");
        assertThat(
                        refusalToRemoveAlpha(
                                true,
                                false,
                                new QuorumStatus(ALL_REACHABLE.voters(), List.of(BRAVO)),
                                NEVER_ADMITTED))
                .contains("bravo is unreachable");
        assertThat(
                        refusalToRemoveAlpha(
                                false,
                                false,
                                new QuorumStatus(ALL_REACHABLE.voters(), List.of(ALPHA)),
                                NEVER_ADMITTED))
                .isEmpty();
    }

    @Test
    void refusesToRemoveServerThatMightBeRunningVms() {
        assertThat(refusalToRemoveAlpha(true, false, ALL_REACHABLE, LIVE_SERVER))
                .contains("belay server maintenance alpha");
        assertThat(refusalToRemoveAlpha(false, false, ALL_REACHABLE, LIVE_SERVER))
                .contains("not been fenced");
    }
}
