package dev.belay.replica;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.WEB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.status.Concern;
import dev.belay.model.VmName;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests the load history of a server and its VMs. The first argument of {@code samples} selects a
 * VM, or the whole server if empty. The second selects a day of five-minute averages if true, or an
 * hour of raw samples if false.
 */
class LoadHistoryTest {
    private final LoadHistory history = new LoadHistory();

    private void addReading(long second, boolean includeVm, long freeBytes) {
        var counters =
                new LoadHistory.Counters(
                        1, second / 4.0, 5, second, 2 * second, 3 * second, 4 * second);
        history.add(
                new LoadHistory.Reading(
                        NOW.plusSeconds(second),
                        second * 1_000_000_000,
                        counters,
                        includeVm ? Map.of(WEB, counters) : Map.of(),
                        freeBytes,
                        1000));
    }

    @Test
    void convertsCumulativeCountersToRates() {
        addReading(0, true, 500);
        addReading(10, true, 500);

        assertThat(history.samples(Optional.of(WEB), false))
                .containsExactly(
                        new LoadSample(NOW.getEpochSecond() + 10, 25, 5, 1, 2, 3, 4, 500, 1000));
    }

    @Test
    void keepsRawSamplesForOneHourAndAveragesForOneDay() {
        for (long second = 0; second < 3 * 86_400; second += 10) {
            addReading(second, second < 3600, 500);
        }

        assertThat(history.samples(Optional.empty(), false)).hasSize(360);
        assertThat(history.samples(Optional.empty(), true))
                .hasSize(288)
                .allMatch(sample -> sample.cpuPercent() == 25);
        assertThat(history.samples(Optional.of(WEB), true)).isEmpty();
    }

    @Test
    void warnsWhenFreeSpaceIsBelowTenPercent() {
        addReading(0, false, 100);
        assertThat(history.lowDiskSpaceWarning(ALPHA)).isEmpty();
        addReading(10, false, 99);
        assertThat(history.lowDiskSpaceWarning(ALPHA).orElseThrow().urgency())
                .isEqualTo(Concern.Urgency.SOON);
    }

    @Test
    void keepsCopiesOfAnotherServerOnceAndForOneDay() {
        var sample = new LoadSample(NOW.getEpochSecond(), 50, 5, 1, 2, 3, 4, 500, 1000);
        var latest = Map.of(Optional.<VmName>empty(), sample, Optional.of(WEB), sample);
        addReading(0, false, 500);

        history.addCopies(ALPHA, latest);
        history.addCopies(ALPHA, latest);

        assertThat(history.copiedSamples(ALPHA, false)).containsExactly(sample);
        assertThat(history.samples(Optional.of(WEB), false)).containsExactly(sample);
        assertThat(history.samples(Optional.empty(), false)).isEmpty();

        addReading(86_410, false, 500);
        assertThat(history.copiedSamples(ALPHA, true)).isEmpty();
    }
}
