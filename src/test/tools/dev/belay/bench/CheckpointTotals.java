package dev.belay.bench;

import dev.belay.lab.LabException;

/**
 * A lockstep VM's checkpoint counters over a period of time. A checkpoint briefly pauses the
 * primary to copy its state to the secondary.
 *
 * @param earlyCount the number of checkpoints that happened early because the output of the primary
 *     and the secondary differed
 * @param intervalMillis the checkpoint interval at the end of the period
 */
record CheckpointTotals(
        double elapsedSeconds,
        long count,
        long earlyCount,
        long pausedMillis,
        long intervalMillis) {
    private static final int MIN_INTERVAL_TO_PAUSE_RATIO = 3;

    /**
     * Returns the primary's totals since the VM entered lockstep. Their {@code elapsedSeconds} has
     * an arbitrary origin, so it is meaningful only after {@link #minus}.
     */
    static CheckpointTotals read(LockstepTestbed testbed) {
        var statistics = testbed.vmJson().path("lockstep");
        if (!statistics.isObject()) {
            throw new LabException("the VM reports no lockstep statistics: " + testbed.vmJson());
        }
        return new CheckpointTotals(
                System.nanoTime() / 1e9,
                statistics.path("checkpoints").asLong(),
                statistics.path("diverged").asLong(),
                statistics.path("pausedMillis").asLong(),
                statistics.path("delayMillis").asLong());
    }

    static CheckpointTotals readSince(CheckpointTotals earlierTotals, LockstepTestbed testbed) {
        return read(testbed).minus(earlierTotals);
    }

    CheckpointTotals minus(CheckpointTotals earlierTotals) {
        return new CheckpointTotals(
                elapsedSeconds - earlierTotals.elapsedSeconds,
                count - earlierTotals.count,
                earlyCount - earlierTotals.earlyCount,
                pausedMillis - earlierTotals.pausedMillis,
                intervalMillis);
    }

    CheckpointTotals plus(CheckpointTotals other) {
        return new CheckpointTotals(
                elapsedSeconds + other.elapsedSeconds,
                count + other.count,
                earlyCount + other.earlyCount,
                pausedMillis + other.pausedMillis,
                other.intervalMillis);
    }

    double checkpointsPerSecond() {
        return count / elapsedSeconds;
    }

    double averagePauseMillis() {
        return count == 0 ? 0 : (double) pausedMillis / count;
    }

    double percentPaused() {
        return pausedMillis / elapsedSeconds / 10;
    }

    /**
     * Formats the number of early checkpoints. The result is a dash if the interval is barely
     * longer than a checkpoint pause, because early and periodic checkpoints are then
     * indistinguishable.
     */
    String formatEarlyCount() {
        return intervalMillis < MIN_INTERVAL_TO_PAUSE_RATIO * averagePauseMillis()
                ? "-"
                : "%d of %d".formatted(earlyCount, count);
    }
}
