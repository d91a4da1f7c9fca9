package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.bench.CostFigures.Sample;
import dev.belay.bench.WorkloadFigures.Row;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What real programs did at both levels, side by side. */
class WorkloadFiguresTest {
    private static final Checkpoints CHECKPOINTS = new Checkpoints(4, 40, 30, 800, 400);

    @Test
    void bothLevelsStandInOneRow() {
        assertThat(lines(row(Workload.DATABASE, Optional.of(sample(2, 400)))))
                .last()
                .asString()
                .matches(
                        "database, a transaction +8 +400 : 100 +2.00 : 50.0 +2.00 : 50.0"
                                + " +7.50 +20 % +1.5 s");
    }

    @Test
    void whatWasMeasuredAtOneLevelOnlyIsThere() {
        assertThat(lines(row(Workload.SMB, Optional.empty())))
                .last()
                .asString()
                .contains("- : 100 ", "- : 50.0 ");
    }

    @Test
    void whoeverTypesIsNotAskedHowOften() {
        assertThat(lines(row(Workload.SSH_KEY, Optional.of(sample(2, 400)))))
                .last()
                .asString()
                .doesNotContain("400 : 100");
    }

    @Test
    void barsStandBesideTheTable() {
        var pause = Figure.of("pause", "ms", List.of(49.0), 20);
        var figures = new WorkloadFigures(List.of(), List.of(pause), 0);
        assertThat(figures.table()).contains("<= 20 ms", "MISSED");
        assertThat(figures.json()).contains("\"bar\" : 20.0", "\"met\" : false");
    }

    private static Row row(Workload work, Optional<Sample> alone) {
        return new Row(work, 8, alone, sample(50, 100), CHECKPOINTS, Duration.ofMillis(1500));
    }

    private static Sample sample(double latency, double perSecond) {
        return new Sample(Collections.nCopies(20, latency), List.of(perSecond));
    }

    /** The table, without what follows it. */
    private static List<String> lines(Row row) {
        return new WorkloadFigures(List.of(row), List.of(), 0)
                .table()
                .lines()
                .takeWhile(line -> !line.isEmpty())
                .toList();
    }
}
