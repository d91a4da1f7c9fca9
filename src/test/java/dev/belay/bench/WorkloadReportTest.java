package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.bench.LockstepCostReport.Sample;
import dev.belay.bench.WorkloadReport.Row;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Table cells with two values have the form "standalone : lockstep". */
class WorkloadReportTest {
    private static final CheckpointTotals CHECKPOINTS = new CheckpointTotals(4, 40, 30, 800, 400);

    @Test
    void showsStandaloneAndLockstepResultsInOneRow() {
        assertThat(
                        workloadTableLines(
                                row(Workload.DATABASE_TRANSACTION, Optional.of(sample(2, 400)))))
                .last()
                .asString()
                .matches(
                        "database, a transaction +8 +400 : 100 +2.00 : 50.0 +2.00 : 50.0"
                                + " +7.50 +20 % +1.5 s");
    }

    @Test
    void showsWorkloadMeasuredOnlyInLockstep() {
        assertThat(workloadTableLines(row(Workload.SMB, Optional.empty())))
                .last()
                .asString()
                .contains("- : 100 ", "- : 50.0 ");
    }

    @Test
    void omitsThroughputOfTypingWorkload() {
        assertThat(workloadTableLines(row(Workload.SSH_KEYSTROKE, Optional.of(sample(2, 400)))))
                .last()
                .asString()
                .doesNotContain("400 : 100");
    }

    /** The JSON field "bar" holds the target value. */
    @Test
    void reportsMissedTargetsInTableAndJson() {
        var pause = Metric.of("pause", "ms", List.of(49.0), 20);
        var report = new WorkloadReport(List.of(), List.of(pause), 0);
        assertThat(report.table()).contains("<= 20 ms", "MISSED");
        assertThat(report.json()).contains("\"bar\" : 20.0", "\"met\" : false");
    }

    private static Row row(Workload workload, Optional<Sample> standalone) {
        return new Row(
                workload, 8, standalone, sample(50, 100), CHECKPOINTS, Duration.ofMillis(1500));
    }

    private static Sample sample(double latencyMillis, double requestsPerSecond) {
        return new Sample(Collections.nCopies(20, latencyMillis), List.of(requestsPerSecond));
    }

    private static List<String> workloadTableLines(Row row) {
        return new WorkloadReport(List.of(row), List.of(), 0)
                .table()
                .lines()
                .takeWhile(line -> !line.isEmpty())
                .toList();
    }
}
