package dev.belay.qemu.lockstep;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.qemu.relay.RelayStatus;
import dev.belay.replica.LockstepStatistics;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class CheckpointTrackerTest {
    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final VmName VM = new VmName("web");

    private final CheckpointTracker tracker =
            new CheckpointTracker(VM, Duration.ofMillis(400), Duration.ofMillis(300));

    private void pause(long stoppedAtMillis, long pauseMillis) {
        tracker.onQmpEvent("STOP", stoppedAtMillis * NANOS_PER_MILLI);
        tracker.onQmpEvent("RESUME", (stoppedAtMillis + pauseMillis) * NANOS_PER_MILLI);
    }

    private void report(
            long atMillis, long checkpoints, long onDemand, long bytes, long longestMillis) {
        tracker.onRelayStatus(
                new RelayStatus(
                        checkpoints,
                        onDemand,
                        bytes,
                        Duration.ofMillis(longestMillis),
                        Optional.empty()),
                atMillis * NANOS_PER_MILLI);
    }

    @Test
    void statisticsCountFromFirstStatusOfRelay() {
        report(1000, 100, 50, 9000, 0);
        tracker.onQmpEvent("RESUME", 1050 * NANOS_PER_MILLI);
        pause(1100, 20);
        pause(1400, 50);
        pause(1500, 30);
        report(6000, 103, 51, 9600, 0);
        assertThat(tracker.statistics())
                .contains(
                        new LockstepStatistics(
                                VM,
                                3,
                                1,
                                100,
                                Optional.of(600L),
                                0.6,
                                30,
                                50,
                                Optional.of(200L),
                                400,
                                300));
    }

    @Test
    void slowSecondaryShowsAlthoughPrimaryResumesEarly() {
        pause(1000, 5);
        report(2000, 1, 0, 0, 900);
        report(2200, 2, 0, 0, 10);
        assertThat(tracker.takeLongestCheckpoint()).hasMillis(900);
        assertThat(tracker.takeLongestCheckpoint()).isZero();
    }

    @Test
    void lateCheckpointIsOverdueUntilItStarts() {
        pause(1000, 20);
        assertThat(tracker.isOverdue(1600 * NANOS_PER_MILLI)).isFalse();
        assertThat(tracker.isOverdue(1630 * NANOS_PER_MILLI)).isTrue();
        tracker.onQmpEvent("STOP", 1950 * NANOS_PER_MILLI);
        assertThat(tracker.isOverdue(9000 * NANOS_PER_MILLI)).isFalse();
    }
}
