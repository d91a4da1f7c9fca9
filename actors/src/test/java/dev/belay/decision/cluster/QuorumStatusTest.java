package dev.belay.decision.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.ServerName;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QuorumStatusTest {
    private static List<ServerName> serverNames(String text) {
        return Arrays.stream(text.split(" "))
                .filter(name -> !name.isEmpty())
                .map(ServerName::new)
                .toList();
    }

    @ParameterizedTest
    @CsvSource({
        "a b c, '', a, true",
        "a b c, c, a, false",
        "a b c, c, c, true",
        "a b c, c, d, true",
        "a b c d e, e, a, true",
        "a b c d e, d e, a, false",
        "a b, '', a, false",
        "a, '', b, true",
        "'', '', a, true",
    })
    void toleratesNodeLossOnlyIfMajorityRemains(
            String voters, String unreachable, String lostNode, boolean canLose) {
        var quorum = new QuorumStatus(serverNames(voters), serverNames(unreachable));
        assertThat(quorum.canAffordToLose(new ServerName(lostNode))).isEqualTo(canLose);
        assertThat(quorum.quorumLossWarning(new ServerName(lostNode)).isEmpty()).isEqualTo(canLose);
    }
}
