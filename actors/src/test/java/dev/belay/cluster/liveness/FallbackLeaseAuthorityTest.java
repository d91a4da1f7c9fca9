package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.PeerHints;
import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how much load the renewals put on the voters a, b and c. The node d does not vote. */
class FallbackLeaseAuthorityTest {
    private static final Incarnation INCARNATION = new Incarnation(1);

    private volatile Set<String> alive = Set.of("a", "b", "c");
    private volatile boolean isStarved;
    private LivenessPort port;

    @BeforeEach
    void openPort() throws IOException {
        port =
                LivenessPort.open(
                        "127.0.0.1",
                        0,
                        () ->
                                new LivenessPort.StatusReply(
                                        new ServerName("a"), "run", INCARNATION, 0),
                        new DisarmCountdown());
    }

    @AfterEach
    void closePort() {
        port.close();
    }

    private FallbackLeaseAuthority authorityOf(String self) {
        var nodes = new ArrayList<Node>();
        for (var name : List.of("a", "b", "c", "d")) {
            var address = "127.0.0." + (nodes.size() + 1);
            nodes.add(
                    new Node(new ServerName(name), Role.SERVER, address, 1, !name.equals("d"), ""));
        }
        return new FallbackLeaseAuthority(
                new NodeDirectory(new ServerName(self), nodes),
                port.port(),
                new PeerHints() {
                    @Override
                    public boolean isAlive(ServerName peer) {
                        return alive.contains(peer.value());
                    }

                    @Override
                    public boolean isQuorumStarved() {
                        return isStarved;
                    }
                });
    }

    private FallbackLeaseAuthority startedAuthorityOf(String self) {
        var authority = authorityOf(self);
        authority.setLocalAuthority((_, _) -> CompletableFuture.completedFuture(Verdict.GRANTED));
        authority.renew(new ServerName(self), INCARNATION);
        return authority;
    }

    private static List<String> asked(FallbackLeaseAuthority authority) {
        return authority.fallbackVoters().stream().map(voter -> voter.name().value()).toList();
    }

    @Test
    void startingNodeAsksEveryVoter() {
        isStarved = true;
        assertThat(asked(authorityOf("d"))).containsExactly("a", "b", "c");
    }

    @Test
    void nonVoterAsksOneLiveVoterAtATimeAndThoseWithoutBeacons() {
        var authority = startedAuthorityOf("d");
        alive = Set.of("a", "c");
        assertThat(List.of(asked(authority), asked(authority)))
                .containsExactlyInAnyOrder(List.of("a", "b"), List.of("b", "c"));
    }

    @Test
    void withoutBeaconsEveryVoterIsAsked() {
        alive = Set.of();
        assertThat(asked(startedAuthorityOf("d"))).containsExactly("a", "b", "c");
    }

    @Test
    void starvedVotersAreAskedOnlyIfOneIsOutOfReach() {
        var authority = startedAuthorityOf("a");
        isStarved = true;
        assertThat(asked(authority)).isEmpty();
        alive = Set.of("b");
        assertThat(asked(authority)).containsExactly("b", "c");
    }

    @Test
    void pendingRenewalDelaysTheNextOnlyBriefly() {
        var authority = startedAuthorityOf("d");
        isStarved = true;
        assertThat(authority.isOverloaded()).isFalse();

        authority.setLocalAuthority((_, _) -> new CompletableFuture<>());
        var sentAt = TimeMark.now();
        authority.renew(new ServerName("d"), INCARNATION);
        await().atMost(Duration.ofSeconds(60)).until(() -> !authority.isOverloaded());
        assertThat(sentAt.elapsed())
                .isGreaterThanOrEqualTo(FallbackLeaseAuthority.MIN_INTERVAL_WHILE_STARVED);
    }
}
