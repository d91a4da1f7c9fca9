package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.liveness.MemberFinder.Peer;
import dev.belay.cluster.liveness.MemberFinder.State;
import dev.belay.model.ServerName;
import java.util.List;
import org.junit.jupiter.api.Test;

class JoinTargetsTest {
    private final JoinTargets targets = new JoinTargets();

    private static Peer peer(String name, State state, long generation) {
        return new Peer(
                new NodeDirectory.Node(
                        new ServerName(name), NodeDirectory.Role.SERVER, name, 1, true, ""),
                state,
                generation);
    }

    @Test
    void neverAsksAStartingNodeOrASupersededCluster() {
        assertThat(
                        targets.next(
                                List.of(peer("a", State.STARTING, 0), peer("b", State.MEMBER, 1)),
                                2,
                                true))
                .isEmpty();
    }

    @Test
    void prefersAMemberToAnOlderReleaseAndThatToASilentNode() {
        var silent = peer("a", State.SILENT, 0);
        var older = peer("b", State.UNKNOWN, 0);
        var member = peer("c", State.MEMBER, 3);
        assertThat(targets.next(List.of(silent), 2, false)).isEmpty();
        assertThat(targets.next(List.of(silent), 2, true)).contains(silent);
        assertThat(targets.next(List.of(silent, older), 2, true)).contains(older);
        assertThat(targets.next(List.of(silent, older, member), 2, true)).contains(member);
    }

    @Test
    void givesEachMemberTimeToReplyBeforeAskingTheNext() {
        var later = peer("a", State.MEMBER, 1);
        var founder = peer("b", State.MEMBER, 1);
        assertThat(targets.next(List.of(founder), 1, false)).contains(founder);
        for (int i = 1; i < JoinTargets.ATTEMPTS_PER_TARGET; i++) {
            assertThat(targets.next(List.of(later, founder), 1, false)).contains(founder);
        }
        assertThat(targets.next(List.of(later, founder), 1, false)).contains(later);
    }
}
