package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.OptionalDouble;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MetricTest {
    @Test
    void computesMedianOfOddAndEvenCounts() {
        assertThat(Metric.of("odd", "ms", List.of(9.0, 1.0, 2.0)).median()).isEqualTo(2);
        assertThat(Metric.of("even", "ms", List.of(4.0, 1.0, 100.0, 2.0)).median()).isEqualTo(3);
        assertThat(Metric.median(List.of(7.0))).isEqualTo(7);
    }

    @Test
    void omitsP99WithFewerThanTwentySamples() {
        assertThat(metricWithValuesUpTo(19).p99()).isEmpty();
        assertThat(MetricFormatter.table(List.of(metricWithValuesUpTo(19))))
                .containsPattern("10 ms +- +19 ms +19");
        assertThat(MetricFormatter.json(List.of(metricWithValuesUpTo(19)))).doesNotContain("p99");
    }

    @Test
    void computesP99ByNearestRank() {
        assertThat(metricWithValuesUpTo(20).p99()).hasValue(20);
        assertThat(metricWithValuesUpTo(50).p99()).hasValue(50);
        assertThat(metricWithValuesUpTo(99).p99()).hasValue(99);
        assertThat(metricWithValuesUpTo(100).p99()).hasValue(99);
        assertThat(metricWithValuesUpTo(1000).p99()).hasValue(990);
        assertThat(MetricFormatter.table(List.of(metricWithValuesUpTo(1001))))
                .containsPattern("501 ms +991 ms +1001 ms +1001");
    }

    @Test
    void meetsTargetWhenMedianEqualsTarget() {
        assertThat(Metric.of("at", "ms", List.of(1.0, 5.0, 9.0), 5).meetsTargets()).isTrue();
        assertThat(Metric.of("above", "ms", List.of(1.0, 5.1, 5.2), 5).meetsTargets()).isFalse();
    }

    @Test
    void checksP99TargetOnlyWithAtLeastFiftySamples() {
        var tooFewSamples = metricWithValuesUpTo(49).withP99Target(OptionalDouble.of(48));
        assertThat(tooFewSamples.meetsTargets()).isTrue();
        assertThat(metricWithValuesUpTo(50).withP99Target(OptionalDouble.of(50)).meetsTargets())
                .isTrue();
        var overTarget = metricWithValuesUpTo(50).withP99Target(OptionalDouble.of(49));
        assertThat(overTarget.meetsTargets()).isFalse();
        assertThat(MetricFormatter.table(List.of(overTarget)))
                .containsPattern("<= 49 ms +P99 MISSED");
        assertThat(MetricFormatter.json(List.of(overTarget)))
                .contains("\"p99Bar\" : 49.0")
                .contains("\"met\" : false");
        assertThat(MetricFormatter.json(List.of(tooFewSamples))).contains("\"met\" : true");
    }

    @Test
    void marksEmptyMetricAsNotMeasured() {
        assertThat(MetricFormatter.table(List.of(Metric.of("none", "ms", List.of(), 5))))
                .contains("not measured");
    }

    private static Metric metricWithValuesUpTo(int max) {
        return Metric.of(
                "counting", "ms", IntStream.rangeClosed(1, max).mapToObj(i -> (double) i).toList());
    }

    @Test
    void tableShowsReadableLabelsButJsonKeepsLegacyNames() {
        var metrics =
                List.of(
                        Metric.of(
                                "power of its server cut, it led the journal", "ms", List.of(1.0)));

        assertThat(MetricFormatter.table(metrics)).contains("power cut, Raft leader");
        assertThat(MetricFormatter.json(metrics))
                .contains("power of its server cut, it led the journal");
    }
}
