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
    private static final ServerState UNKNOWN_SERVER = new ServerState.Unknown();
    private static final ServerState LIVE_SERVER =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, new Incarnation(1), "boot", 1024, Optional.empty()),
                    Map.of(),
                    FailureHistory.NONE,
                    Optional.empty());

    private static String refusalReason(
            boolean reachable, boolean onlyVoter, QuorumStatus quorum, ServerState state) {
        return new NodeRemovalCheck(ALPHA, reachable, onlyVoter, quorum, state, false)
                .refusalReason(List.of())
                .orElse("");
    }

    @Test
    void refusesToRemoveVoterNeededForQuorum() {
        assertThat(refusalReason(true, false, ALL_REACHABLE, UNKNOWN_SERVER)).isEmpty();
        assertThat(refusalReason(true, true, ALL_REACHABLE, UNKNOWN_SERVER))
                .contains("only voting node");
        assertThat(
                        refusalReason(
                                true,
                                false,
                                new QuorumStatus(ALL_REACHABLE.voters(), List.of(BRAVO)),
                                UNKNOWN_SERVER))
                .contains("bravo is unreachable");
        assertThat(
                        refusalReason(
                                false,
                                false,
                                new QuorumStatus(ALL_REACHABLE.voters(), List.of(ALPHA)),
                                UNKNOWN_SERVER))
                .isEmpty();
    }

    @Test
    void refusesToRemoveServerThatMayRunVms() {
        assertThat(refusalReason(true, false, ALL_REACHABLE, LIVE_SERVER))
                .contains("belay server maintenance alpha");
        assertThat(refusalReason(false, false, ALL_REACHABLE, LIVE_SERVER))
                .contains("not been fenced");
    }
}
