package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.node.ExclusionDetector.VotingMember;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class ExclusionDetectorTest {
    private static final Duration AFTER_TIMEOUT = ExclusionDetector.JOIN_TIMEOUT.plusSeconds(1);

    private static final VotingMember HEALTHY_VOTER = new VotingMember(true, true);

    private final ExclusionDetector detector = new ExclusionDetector();

    private boolean isExcluded(int memberCount, boolean hasQuorum, Duration now) {
        return detector.isExcluded(Collections.nCopies(memberCount, HEALTHY_VOTER), 3, hasQuorum, now);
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
     * A node joined through another one just as that was taken out: it goes on to hear the third,
     * which has never heard of it.
     */
    @Test
    void doesNotCountReachableVoterThatIgnoresGossip() {
        var members = List.of(HEALTHY_VOTER, new VotingMember(true, false));
        assertThat(detector.isExcluded(members, 3, true, Duration.ZERO)).isFalse();
        assertThat(detector.isExcluded(members, 3, true, AFTER_TIMEOUT)).isTrue();
    }

    /** The one that took it in has ended, and its next process is a member of the other cluster. */
    @Test
    void doesNotCountUnreachableVoterWhenAnotherIgnoresGossip() {
        var members = List.of(HEALTHY_VOTER, new VotingMember(true, false), new VotingMember(false, false));
        assertThat(detector.isExcluded(members, 3, true, Duration.ZERO)).isFalse();
        assertThat(detector.isExcluded(members, 3, true, AFTER_TIMEOUT)).isTrue();
    }

    @Test
    void countsUnreachableVoterThatHasSeenGossip() {
        var members = List.of(HEALTHY_VOTER, new VotingMember(true, false), new VotingMember(false, true));
        assertThat(detector.isExcluded(members, 3, true, Duration.ZERO)).isFalse();
        assertThat(detector.isExcluded(members, 3, true, AFTER_TIMEOUT)).isFalse();
    }

    /** What becomes of one that is off is decided elsewhere. */
    @Test
    void countsUnreachableVoterWhenNoVoterIgnoresGossip() {
        var members = List.of(HEALTHY_VOTER, new VotingMember(false, false));
        assertThat(detector.isExcluded(members, 3, true, Duration.ZERO)).isFalse();
        assertThat(detector.isExcluded(members, 3, true, AFTER_TIMEOUT)).isFalse();
    }

    /** Whoever is alone because the others are off has nobody to join. */
    @Test
    void lossOfQuorumRestartsTimeout() {
        assertThat(isExcluded(1, true, Duration.ZERO)).isFalse();
        assertThat(isExcluded(1, false, AFTER_TIMEOUT.dividedBy(2))).isFalse();
        assertThat(isExcluded(1, true, AFTER_TIMEOUT)).as("timeout restarted").isFalse();
    }
}
