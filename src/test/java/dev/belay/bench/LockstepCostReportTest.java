package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.bench.GuestLoadGenerator.ReplyKind;
import dev.belay.bench.LockstepCostReport.Row;
import dev.belay.bench.LockstepCostReport.Sample;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the report of a VM's performance with and without lockstep. {@code DIVERGING} means that
 * the primary and secondary guests produce different replies to a client.
 */
class LockstepCostReportTest {
    @Test
    void showsStandaloneAndLockstepResultsWithRatio() {
        var row =
                new Row(
                        ReplyKind.DIVERGING,
                        "100 ms",
                        sample(2, 400),
                        sample(50, 100),
                        new CheckpointTotals(4, 40, 30, 2000, 400));
        assertThat(tableLines(row))
                .last()
                .asString()
                .matches(
                        "diverging +100 ms +2.00 : 50.0 \\(25.0x\\) ms +2.00 : 50.0 \\(25.0x\\) ms"
                                + " +400 : 100 \\(0.25x\\) +10.0 +50.0 ms +30 of 40");
    }

    @Test
    void mergesRunsWithSameIntervalAndReplyKind() {
        var firstRun = row(new CheckpointTotals(4, 40, 30, 2000, 100));
        var secondRun = row(new CheckpointTotals(4, 0, 0, 0, 100));
        var divergingRun =
                new Row(
                        ReplyKind.DIVERGING,
                        "100 ms",
                        sample(2, 3),
                        sample(2, 3),
                        secondRun.checkpoints());
        var report = new LockstepCostReport(List.of(firstRun, divergingRun, secondRun), 0);
        assertThat(report.rows()).hasSize(2);
        var merged = report.rows().getFirst();
        assertThat(merged.checkpoints().checkpointsPerSecond()).isEqualTo(5);
        assertThat(merged.checkpoints().averagePauseMillis()).isEqualTo(50);
        assertThat(merged.lockstep().latenciesMillis()).hasSize(40);
        assertThat(merged.lockstep().repliesPerSecond()).hasSize(2);
    }

    @Test
    void omitsEarlyCheckpointCountWhenIntervalIsTooShort() {
        assertThat(tableLines(row(new CheckpointTotals(4, 40, 30, 2000, 100))))
                .last()
                .asString()
                .matches(".* ms +-");
    }

    @Test
    void reportsZeroPauseWithoutCheckpoints() {
        assertThat(new CheckpointTotals(4, 0, 0, 0, 2000).averagePauseMillis()).isZero();
    }

    @Test
    void includesAllSamplesInJson() {
        assertThat(
                        new LockstepCostReport(
                                        List.of(row(new CheckpointTotals(1, 1, 0, 5, 100))), 0)
                                .json())
                .contains("identical output, checkpoints 100 ms, RESTART: a reply")
                .contains("\"n\" : 20");
    }

    private static Row row(CheckpointTotals checkpoints) {
        return new Row(ReplyKind.IDENTICAL, "100 ms", sample(2, 400), sample(4, 100), checkpoints);
    }

    private static Sample sample(double latencyMillis, double repliesPerSecond) {
        return new Sample(Collections.nCopies(20, latencyMillis), List.of(repliesPerSecond));
    }

    private static List<String> tableLines(Row row) {
        return new LockstepCostReport(List.of(row), 0).table().lines().toList();
    }
}
