package dev.belay.decision.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.belay.decision.replica.CheckpointDelayPolicy.Bounds;
import dev.belay.decision.replica.CheckpointDelayPolicy.Sample;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

/**
 * Tests that the delay between COLO checkpoints adapts to the length of the guest's checkpoint
 * pauses.
 */
class CheckpointDelayPolicyTest {
    private static final Duration PREFERRED_DELAY = Duration.ofMillis(400);
    private static final Bounds BOUNDS = new Bounds(Duration.ofMillis(100), Duration.ofSeconds(1));

    private static Sample sample(int checkpoints, int onDemandCheckpoints, long pauseMillis) {
        return new Sample(checkpoints, onDemandCheckpoints, Duration.ofMillis(pauseMillis));
    }

    private static Duration nextDelay(Duration delay, long pauseMillis) {
        return CheckpointDelayPolicy.nextDelay(
                delay, sample(10, 0, pauseMillis), PREFERRED_DELAY, BOUNDS);
    }

    /**
     * Returns the delays that occur once the policy has converged.
     *
     * @param pauseForDelay maps a delay to the resulting checkpoint pause, both in milliseconds
     */
    private static Set<Long> steadyStateDelays(LongUnaryOperator pauseForDelay) {
        var delay = PREFERRED_DELAY;
        var delays = new HashSet<Long>();
        for (var round = 0; round < 40; round++) {
            delay = nextDelay(delay, pauseForDelay.applyAsLong(delay.toMillis()));
            if (round >= 20) {
                delays.add(delay.toMillis());
            }
        }
        return delays;
    }

    /** Short pauses must not lead to more frequent checkpoints. */
    @Test
    void usesPreferredDelayWhenPausesAreShort() {
        for (var pauseMillis : List.of(1, 5, 30, 50, 100, 200)) {
            assertThat(steadyStateDelays(_ -> pauseMillis))
                    .as("%d ms", pauseMillis)
                    .containsExactly(400L);
        }
        assertThat(nextDelay(Duration.ofMillis(190), 20)).isEqualTo(PREFERRED_DELAY);
    }

    @Test
    void extendsDelayWhenPausesWouldStarveGuest() {
        assertThat(steadyStateDelays(_ -> 300)).containsExactly(600L);
        assertThat(steadyStateDelays(_ -> 900)).containsExactly(1000L);
        assertThat(steadyStateDelays(delay -> delay * 3 / 4))
                .hasSize(1)
                .allMatch(delay -> delay <= 1000);
    }

    @Test
    void returnsToPreferredDelayWhenPausesShrink() {
        assertThat(nextDelay(Duration.ofMillis(600), 50)).isEqualTo(PREFERRED_DELAY);
        assertThat(nextDelay(Duration.ofMillis(420), 200)).isEqualTo(PREFERRED_DELAY);
    }

    @Test
    void ignoresSmallChangesInPauseLength() {
        var extendedDelay = Duration.ofMillis(600);
        for (var pauseMillis = 260; pauseMillis <= 360; pauseMillis += 10) {
            assertThat(nextDelay(extendedDelay, pauseMillis))
                    .as("%d ms", pauseMillis)
                    .isEqualTo(extendedDelay);
        }
        assertThat(nextDelay(extendedDelay, 400)).isEqualTo(Duration.ofMillis(800));
    }

    @Test
    void ignoresSampleWithTooFewCheckpoints() {
        var smallSample = sample(CheckpointDelayPolicy.MIN_SAMPLE_SIZE - 1, 0, 900);
        assertThat(
                        CheckpointDelayPolicy.nextDelay(
                                PREFERRED_DELAY, smallSample, PREFERRED_DELAY, BOUNDS))
                .isEqualTo(PREFERRED_DELAY);
        var sufficientSample = sample(CheckpointDelayPolicy.MIN_SAMPLE_SIZE, 0, 900);
        assertThat(
                        CheckpointDelayPolicy.nextDelay(
                                PREFERRED_DELAY, sufficientSample, PREFERRED_DELAY, BOUNDS))
                .isNotEqualTo(PREFERRED_DELAY);
    }

    @Test
    void ignoresSampleWhenMostCheckpointsWereOnDemand() {
        assertThat(
                        CheckpointDelayPolicy.nextDelay(
                                PREFERRED_DELAY, sample(10, 6, 350), PREFERRED_DELAY, BOUNDS))
                .isEqualTo(PREFERRED_DELAY);
    }

    @Test
    void clampsPreferredDelayToBounds() {
        var clampedDown =
                CheckpointDelayPolicy.nextDelay(
                        PREFERRED_DELAY, sample(10, 0, 200), Duration.ofSeconds(5), BOUNDS);
        assertThat(clampedDown).isEqualTo(BOUNDS.longest());
        var clampedUp =
                CheckpointDelayPolicy.nextDelay(
                        PREFERRED_DELAY, sample(10, 0, 20), Duration.ofMillis(5), BOUNDS);
        assertThat(clampedUp).isEqualTo(BOUNDS.shortest());
    }

    @Test
    void rejectsZeroOrInvertedBounds() {
        var oneSecond = Duration.ofSeconds(1);
        for (var shortest : List.of(Duration.ZERO, oneSecond.plusNanos(1))) {
            assertThatIllegalArgumentException().isThrownBy(() -> new Bounds(shortest, oneSecond));
        }
        var fixedBounds = new Bounds(oneSecond, oneSecond);
        assertThat(
                        CheckpointDelayPolicy.nextDelay(
                                PREFERRED_DELAY, sample(10, 0, 50), PREFERRED_DELAY, fixedBounds))
                .isEqualTo(oneSecond);
    }
}
