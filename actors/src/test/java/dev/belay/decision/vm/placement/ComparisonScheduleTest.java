package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.CopySamples;
import dev.belay.decision.DiskPosition;
import dev.belay.decision.Samples;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Present;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ComparisonScheduleTest {
    private static final Duration MONTH = Duration.ofDays(30);
    private static final Present TRACKED = tracked(CopySamples.MIRRORED);

    private static Present tracked(Present state) {
        return CopySamples.afterEvents(
                state, new VmEvent.CopyChecked(NOW, ALPHA_REPLICA, 1, CopyCheck.sound(1)));
    }

    private static Present compared(Optional<DiskPosition> resumeAt) {
        var result =
                new CopyComparison(
                        DiskPosition.START, resumeAt, List.of(), 0, Optional.empty(), false);
        return CopySamples.afterEvents(
                TRACKED, new VmEvent.CopiesCompared(NOW, Samples.ALPHA, Samples.BETA, result));
    }

    private static List<Present> select(Instant now, Present... vms) {
        return ComparisonSchedule.select(List.of(vms), BOTH_SERVERS_UP.view(), now, MONTH);
    }

    @Test
    void firstComparisonIsDueAfterOneDay() {
        assertThat(select(NOW.plus(Duration.ofHours(23)), TRACKED)).isEmpty();
        assertThat(select(NOW.plus(Duration.ofDays(1)), TRACKED)).containsExactly(TRACKED);
    }

    @Test
    void nextComparisonIsDueAfterIntervalEvenIfClockWasWrong() {
        var vm = compared(Optional.empty());
        assertThat(select(NOW.plus(MONTH).minusSeconds(1), vm)).isEmpty();
        assertThat(select(NOW.plus(MONTH), vm)).containsExactly(vm);
        assertThat(select(NOW.minus(Duration.ofDays(365)), vm)).containsExactly(vm);
    }

    @Test
    void unfinishedComparisonGoesOnUnlessTurnedOff() {
        var vm = compared(Optional.of(new DiskPosition("root", 1L << 42)));
        assertThat(select(NOW, vm)).containsExactly(vm);
        assertThat(
                        ComparisonSchedule.select(
                                List.of(vm), BOTH_SERVERS_UP.view(), NOW, Duration.ZERO))
                .isEmpty();
    }

    @Test
    void vmsOnSameServersTakeTurns() {
        var other = tracked(CopySamples.LOCKSTEP);
        var now = NOW.plus(MONTH);
        var first = select(now, TRACKED, other);
        var second = select(now.plus(ComparisonSchedule.restOfTurn(now)), TRACKED, other);
        assertThat(List.of(first, second))
                .containsExactlyInAnyOrder(List.of(TRACKED), List.of(other));
    }

    @Test
    void stoppedVmIsNotCompared() {
        assertThat(select(NOW.plus(MONTH), tracked(CopySamples.STOPPED))).isEmpty();
    }
}
