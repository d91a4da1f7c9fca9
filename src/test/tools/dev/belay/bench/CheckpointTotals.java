package dev.belay.bench;

import dev.belay.lab.LabException;

/**
 * What Belay counted of a VM's checkpoints in a span of time.
 *
 * @param earlyCount how many of them came early
 * @param intervalMillis the delay between them at the end
 */
record CheckpointTotals(double seconds, long count, long earlyCount, long pausedMillis, long intervalMillis) {
    /**
     * Whether checkpoints come early shows only if the delay between them is this many pauses long.
     */
    private static final int MIN_INTERVAL_TO_PAUSE_RATIO = 3;

    /** What the VM's first server has counted since it got into lockstep. */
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

    /**
     * @param earlierTotals what {@link #read} said at the beginning
     */
    static CheckpointTotals since(CheckpointTotals earlierTotals, LockstepTestbed testbed) {
        return read(testbed).minus(earlierTotals);
    }

    CheckpointTotals minus(CheckpointTotals earlierTotals) {
        return new CheckpointTotals(
                seconds - earlierTotals.seconds,
                count - earlierTotals.count,
                earlyCount - earlierTotals.earlyCount,
                pausedMillis - earlierTotals.pausedMillis,
                intervalMillis);
    }

    CheckpointTotals plus(CheckpointTotals other) {
        return new CheckpointTotals(
                seconds + other.seconds,
                count + other.count,
                earlyCount + other.earlyCount,
                pausedMillis + other.pausedMillis,
                other.intervalMillis);
    }

    double perSecond() {
        return count / seconds;
    }

    /** How long the guest paused for a checkpoint, on average. */
    double averagePauseMillis() {
        return count == 0 ? 0 : (double) pausedMillis / count;
    }

    /** How much of the time the guest was paused. */
    double percentPaused() {
        return pausedMillis / seconds / 10;
    }

    /**
     * How many checkpoints came early. That cannot be told when the delay is hardly longer than a
     * pause, as even one that comes right after another has the pause between them.
     */
    String formatEarlyCount() {
        return intervalMillis < MIN_INTERVAL_TO_PAUSE_RATIO * averagePauseMillis()
                ? "-"
                : "%d of %d".formatted(earlyCount, count);
    }
}
