package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Set;
import org.apache.pekko.actor.Address;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.UniqueAddress;
import org.junit.jupiter.api.Test;

class PartitionViewTest {
    private static final UniqueAddress ALPHA = node(1);
    private static final UniqueAddress BRAVO = node(2);
    private static final UniqueAddress WITNESS = node(3);
    private static final Set<UniqueAddress> VOTERS = Set.of(ALPHA, BRAVO, WITNESS);
    private static final UniqueAddress CHARLIE = node(4);
    private static final Set<UniqueAddress> FOUR_NODES = Set.of(ALPHA, BRAVO, WITNESS, CHARLIE);

    private static UniqueAddress node(int number) {
        return new UniqueAddress(new Address("pekko", "belay", "10.0.0." + number, 7355), number);
    }

    /** Takes pairs of nodes. The first node of each pair cannot reach the second. */
    private static Reachability unreachable(UniqueAddress... observersAndSubjects) {
        var reachability = Reachability.empty();
        for (int i = 0; i < observersAndSubjects.length; i += 2) {
            reachability =
                    reachability.unreachable(observersAndSubjects[i], observersAndSubjects[i + 1]);
        }
        return reachability;
    }

    @Test
    void majorityReachesBothEndsOfBrokenLink() {
        var brokenLink = unreachable(ALPHA, BRAVO, BRAVO, ALPHA);
        for (var self : VOTERS) {
            var view = new PartitionView(self, VOTERS, VOTERS, brokenLink);
            assertThat(view.isReachedByMajoritySide(ALPHA))
                    .as("alpha as seen from %s", self)
                    .isTrue();
            assertThat(view.isReachedByMajoritySide(BRAVO))
                    .as("bravo as seen from %s", self)
                    .isTrue();
        }
    }

    @Test
    void majorityDoesNotReachIsolatedNode() {
        var view =
                new PartitionView(
                        WITNESS, VOTERS, VOTERS, unreachable(WITNESS, ALPHA, BRAVO, ALPHA));
        assertThat(view.isReachedByMajoritySide(ALPHA)).isFalse();
        assertThat(view.isReachedByMajoritySide(BRAVO)).isTrue();
    }

    @Test
    void countsReportsThatGossipHasNotDeliveredYet() {
        var gossip = unreachable(WITNESS, ALPHA);
        assertThat(
                        new PartitionView(WITNESS, VOTERS, VOTERS, gossip)
                                .isReachedByMajoritySide(ALPHA))
                .isTrue();
        var view =
                new PartitionView(
                        WITNESS,
                        VOTERS,
                        VOTERS,
                        gossip,
                        (observer, subject) -> observer.equals(BRAVO) && subject.equals(ALPHA));
        assertThat(view.isReachedByMajoritySide(ALPHA)).isFalse();
    }

    /** Alpha reported bravo as unreachable just before alpha itself was isolated. */
    @Test
    void ignoresObservationsMadeByIsolatedNode() {
        var view =
                new PartitionView(
                        WITNESS,
                        VOTERS,
                        VOTERS,
                        unreachable(ALPHA, BRAVO, WITNESS, ALPHA, BRAVO, ALPHA));
        assertThat(view.isReachedByMajoritySide(ALPHA)).isFalse();
    }

    @Test
    void nodeReachedOnlyByMinorityIsNotReachedByMajority() {
        var split =
                unreachable(
                        ALPHA, BRAVO, ALPHA, WITNESS, CHARLIE, BRAVO, CHARLIE, WITNESS, BRAVO,
                        ALPHA);
        assertThat(
                        new PartitionView(CHARLIE, FOUR_NODES, VOTERS, split)
                                .isReachedByMajoritySide(ALPHA))
                .isFalse();
    }

    /**
     * Charlie is lost, and the link between alpha and bravo is broken. If both alpha and bravo
     * stayed members, gossip would never converge, and charlie could not be removed. The second
     * argument of {@code shouldSpareFromDowning} says whether another node is being downed.
     */
    @Test
    void downsOneEndOfBrokenLinkWhenAnotherNodeIsLost() {
        var brokenLink =
                unreachable(
                        ALPHA, BRAVO, BRAVO, ALPHA, ALPHA, CHARLIE, BRAVO, CHARLIE, WITNESS,
                        CHARLIE);
        for (var self : VOTERS) {
            var view = new PartitionView(self, FOUR_NODES, VOTERS, brokenLink);
            assertThat(view.shouldSpareFromDowning(ALPHA, true)).isTrue();
            assertThat(view.shouldSpareFromDowning(BRAVO, true)).isFalse();
            assertThat(view.shouldSpareFromDowning(WITNESS, true)).isTrue();
            assertThat(view.shouldSpareFromDowning(BRAVO, false)).isTrue();
            assertThat(view.isReachedByMajoritySide(CHARLIE)).isFalse();
        }
    }

    @Test
    void isolatedNodeDoesNotAssumeThatMajorityReachesAnyNode() {
        var view =
                new PartitionView(ALPHA, VOTERS, VOTERS, unreachable(ALPHA, BRAVO, ALPHA, WITNESS));
        assertThat(view.isReachedByMajoritySide(ALPHA)).isFalse();
        assertThat(view.isReachedByMajoritySide(BRAVO)).isFalse();
    }

    @Test
    void majorityDoesNotReachOtherSideOfPartition() {
        var split =
                unreachable(
                        WITNESS, ALPHA, WITNESS, CHARLIE, BRAVO, ALPHA, BRAVO, CHARLIE, ALPHA,
                        BRAVO, ALPHA, WITNESS, CHARLIE, BRAVO, CHARLIE, WITNESS);
        var view = new PartitionView(WITNESS, FOUR_NODES, VOTERS, split);
        assertThat(view.isReachedByMajoritySide(ALPHA)).isFalse();
        assertThat(view.isReachedByMajoritySide(CHARLIE)).isFalse();
        assertThat(view.isReachedByMajoritySide(BRAVO)).isTrue();
    }

    @Test
    void determinesLocalSideAndVoterMajority() {
        var split =
                unreachable(
                        WITNESS, ALPHA, WITNESS, CHARLIE, BRAVO, ALPHA, BRAVO, CHARLIE, ALPHA,
                        BRAVO, ALPHA, WITNESS, CHARLIE, BRAVO, CHARLIE, WITNESS);
        var majority = new PartitionView(WITNESS, FOUR_NODES, VOTERS, split);
        assertThat(majority.localSide()).containsExactlyInAnyOrder(WITNESS, BRAVO);
        assertThat(majority.isLocalSideMajority()).isTrue();
        var minority = new PartitionView(ALPHA, FOUR_NODES, VOTERS, split);
        assertThat(minority.localSide()).containsExactlyInAnyOrder(ALPHA, CHARLIE);
        assertThat(minority.isLocalSideMajority()).isFalse();
    }
}
