package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.node.LeftBehind.Fellow;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class LeftBehindTest {
    private static final Duration LATER = LeftBehind.TO_JOIN.plusSeconds(1);

    private static final Fellow MEMBER = new Fellow(true, true);

    private final LeftBehind left = new LeftBehind();

    private boolean isSo(int here, boolean hearsQuorum, Duration now) {
        return left.isSo(Collections.nCopies(here, MEMBER), 3, hearsQuorum, now);
    }

    @Test
    void oneWhoseFellowsMeetElsewhereIsSoAfterAWhile() {
        assertThat(isSo(1, true, Duration.ZERO)).isFalse();
        assertThat(isSo(1, true, LeftBehind.TO_JOIN)).isFalse();
        assertThat(isSo(1, true, LATER)).isTrue();
    }

    @Test
    void theMostAreNeverSo() {
        assertThat(isSo(2, true, Duration.ZERO)).isFalse();
        assertThat(isSo(2, true, LATER)).isFalse();
    }

    /**
     * A node joined through another one just as that was taken out: it goes on to hear the third,
     * which has never heard of it.
     */
    @Test
    void whoAnswersAndDoesNotListenIsNoMember() {
        var stranger = List.of(MEMBER, new Fellow(true, false));
        assertThat(left.isSo(stranger, 3, true, Duration.ZERO)).isFalse();
        assertThat(left.isSo(stranger, 3, true, LATER)).isTrue();
    }

    /** The one that took it in has ended, and its next process is a member of the other cluster. */
    @Test
    void besideAStrangerOneThatDoesNotAnswerIsNoMemberEither() {
        var fellows = List.of(MEMBER, new Fellow(true, false), new Fellow(false, false));
        assertThat(left.isSo(fellows, 3, true, Duration.ZERO)).isFalse();
        assertThat(left.isSo(fellows, 3, true, LATER)).isTrue();
    }

    @Test
    void oneWhoseWireIsCutListensThroughTheOthers() {
        var fellows = List.of(MEMBER, new Fellow(true, false), new Fellow(false, true));
        assertThat(left.isSo(fellows, 3, true, Duration.ZERO)).isFalse();
        assertThat(left.isSo(fellows, 3, true, LATER)).isFalse();
    }

    /** What becomes of one that is off is decided elsewhere. */
    @Test
    void whoDoesNotAnswerStaysAMember() {
        var silent = List.of(MEMBER, new Fellow(false, false));
        assertThat(left.isSo(silent, 3, true, Duration.ZERO)).isFalse();
        assertThat(left.isSo(silent, 3, true, LATER)).isFalse();
    }

    /** Whoever is alone because the others are off has nobody to join. */
    @Test
    void withoutAQuorumNobodyIsElsewhere() {
        assertThat(isSo(1, true, Duration.ZERO)).isFalse();
        assertThat(isSo(1, false, LATER.dividedBy(2))).isFalse();
        assertThat(isSo(1, true, LATER)).as("counted anew").isFalse();
    }
}
