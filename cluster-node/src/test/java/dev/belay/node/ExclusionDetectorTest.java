package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.node.ExclusionDetector.VotingMember;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * A node is excluded if it reaches the Raft quorum while most voters belong to a different Pekko
 * cluster. In the test names, to count a voter means to treat it as part of this node's cluster.
 */
class ExclusionDetectorTest {
    private static final Duration AFTER_TIMEOUT = ExclusionDetector.JOIN_TIMEOUT.plusSeconds(1);

    /**
     * The two flags say whether the voter is reachable, and whether it has seen this node's gossip.
     */
    private static final VotingMember HEALTHY_VOTER = new VotingMember(true, true);

    private final ExclusionDetector detector = new ExclusionDetector();

    private boolean isExcluded(int memberCount, boolean hasQuorum, Duration now) {
        return detector.updateAndCheckExcluded(
                Collections.nCopies(memberCount, HEALTHY_VOTER), () -> 0, 3, hasQuorum, now);
    }

    @Test
    void minorityIsExcludedAfterJoinTimeout() {
        assertThat(isExcluded(1, true, Duration.ZERO)).isFalse();
        assertThat(isExcluded(1, true, ExclusionDetector.JOIN_TIMEOUT)).isFalse();
        assertThat(isExcluded(1, true, AFTER_TIMEOUT)).isTrue();
    }

    @Test
    void majorityIsNeverExcluded() {
        assertThat(isExcluded(2, true, Duration.ZERO)).isFalse();
        assertThat(isExcluded(2, true, AFTER_TIMEOUT)).isFalse();
    }

    /**
     * This node joined through a member that was being removed, so the join never reached the
     * remaining voter. That voter replies to heartbeats but ignores this node's gossip.
     */
    @Test
    void doesNotCountReachableVoterThatIgnoresGossip() {
        var members = List.of(HEALTHY_VOTER, new VotingMember(true, false));
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, Duration.ZERO))
                .isFalse();
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, AFTER_TIMEOUT))
                .isTrue();
    }

    /**
     * The unreachable voter accepted this node's join, then restarted and joined a different Pekko
     * cluster.
     */
    @Test
    void doesNotCountUnreachableVoterWhenAnotherIgnoresGossip() {
        var members =
                List.of(
                        HEALTHY_VOTER,
                        new VotingMember(true, false),
                        new VotingMember(false, false));
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, Duration.ZERO))
                .isFalse();
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, AFTER_TIMEOUT))
                .isTrue();
    }

    @Test
    void countsUnreachableVoterThatHasSeenGossip() {
        var members =
                List.of(
                        HEALTHY_VOTER,
                        new VotingMember(true, false),
                        new VotingMember(false, true));
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, Duration.ZERO))
                .isFalse();
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, AFTER_TIMEOUT))
                .isFalse();
    }

    /** A voter that is merely down is left to the split brain resolver. */
    @Test
    void countsUnreachableVoterWhenNoVoterIgnoresGossip() {
        var members = List.of(HEALTHY_VOTER, new VotingMember(false, false));
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, Duration.ZERO))
                .isFalse();
        assertThat(detector.updateAndCheckExcluded(members, () -> 0, 3, true, AFTER_TIMEOUT))
                .isFalse();
    }

    /**
     * Without a quorum the other voters may be down, in which case there is no other cluster to
     * join.
     */
    @Test
    void restartsTimeoutWhenQuorumIsLost() {
        assertThat(isExcluded(1, true, Duration.ZERO)).isFalse();
        assertThat(isExcluded(1, false, AFTER_TIMEOUT.dividedBy(2))).isFalse();
        assertThat(isExcluded(1, true, AFTER_TIMEOUT)).as("timeout restarted").isFalse();
    }

    @Test
    void founderWaitsLongerForVotersThatAreStillStarting() {
        var alone = List.of(HEALTHY_VOTER);
        assertThat(detector.updateAndCheckExcluded(alone, () -> 1, 3, true, Duration.ZERO))
                .isFalse();
        assertThat(detector.updateAndCheckExcluded(alone, () -> 1, 3, true, Duration.ofMinutes(2)))
                .isFalse();
        assertThat(detector.updateAndCheckExcluded(alone, () -> 1, 3, true, Duration.ofMinutes(3)))
                .isTrue();
    }

    @Test
    void starvationPostponesTheRestartForALimitedTime() {
        var now = Duration.ZERO;
        while (!isExcluded(1, true, now) && now.toHours() == 0) {
            now = now.plusSeconds(1);
            detector.onStarvation(now);
        }
        assertThat(now).isEqualTo(ExclusionDetector.MAX_STARVATION.plus(AFTER_TIMEOUT));
    }
}
