package dev.belay.decision.alert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.alert.AlertTracker.SenderRole;
import dev.belay.model.ServerName;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * The arguments of {@code senderRole} are this node, whether it has a quorum, whether it is the
 * Raft leader, the reachable nodes, and whether any node has undelivered alerts.
 */
class AlertSenderElectionTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");

    @Test
    void onlyLeaderSendsWhenThereIsQuorum() {
        assertThat(AlertSenderElection.senderRole(BRAVO, true, true, List.of(ALPHA), false))
                .isEqualTo(SenderRole.SENDER);
        assertThat(AlertSenderElection.senderRole(ALPHA, true, false, List.of(BRAVO), false))
                .isEqualTo(SenderRole.FOLLOWER);
        assertThat(AlertSenderElection.senderRole(ALPHA, true, false, List.of(BRAVO), true))
                .isEqualTo(SenderRole.STANDBY);
    }

    @Test
    void alphabeticallyFirstReachableNodeSendsWhenQuorumIsLost() {
        assertThat(
                        AlertSenderElection.senderRole(
                                ALPHA, false, false, List.of(ALPHA, BRAVO), false))
                .isEqualTo(SenderRole.SENDER);
        assertThat(AlertSenderElection.senderRole(BRAVO, false, true, List.of(ALPHA), false))
                .isEqualTo(SenderRole.FOLLOWER);
        assertThat(AlertSenderElection.senderRole(BRAVO, false, false, List.of(), false))
                .isEqualTo(SenderRole.SENDER);
    }
}
