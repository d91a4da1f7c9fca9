package dev.belay.qemu.lockstep;

import dev.belay.decision.replica.CheckpointDelayPolicy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Tracks a lockstep primary's checkpoints by observing QEMU's STOP and RESUME events. This class is
 * thread-safe.
 *
 * <p>QEMU's checkpoint delay sets the interval from one STOP to the next. In measurements, QEMU
 * kept to that interval within about 30 ms. If a checkpoint comes sooner, either Belay forced it,
 * or the outputs of the primary and the secondary diverged.
 */
public final class CheckpointTracker {
    private static final int HISTORY_SIZE = 64;
    private static final long JITTER_NANOS = 40_000_000;
    private static final double JITTER_FRACTION = 0.15;

    /** Allows for checkpoints that are occasionally late on a busy machine. */
    private static final long OVERDUE_MARGIN_NANOS = 500_000_000;

    private record Checkpoint(
            long stoppedAtNanos, long resumedAtNanos, boolean causedByDivergence) {
        private long pauseNanos() {
            return resumedAtNanos - stoppedAtNanos;
        }
    }

    /** Ordered from oldest to newest. */
    private final Deque<Checkpoint> history = new ArrayDeque<>();

    private long delayNanos;
    private long lastStopNanos = -1;
    private long lastEventNanos = System.nanoTime();

    /** The start of the checkpoint in progress, or -1 while the guest runs. */
    private long currentStopNanos = -1;

    private boolean isNextStopForced;
    private boolean isStoppedForDivergence;
    private long checkpointCount;
    private long divergenceCount;
    private long totalPausedNanos;

    public CheckpointTracker(Duration delay) {
        this.delayNanos = delay.toNanos();
    }

    /** Records a new delay. Setting the delay makes QEMU take a checkpoint immediately. */
    synchronized void onDelayChanged(Duration delay) {
        delayNanos = delay.toNanos();
        isNextStopForced = true;
    }

    /** Marks the next checkpoint as forced by Belay, so that it does not count as a divergence. */
    synchronized void onCheckpointForced() {
        isNextStopForced = true;
    }

    /** Records the delay that QEMU already uses. The next checkpoint is not marked as forced. */
    synchronized void recordExistingDelay(Duration delay) {
        delayNanos = delay.toNanos();
    }

    /**
     * Returns whether a periodic checkpoint is overdue. QEMU 11.1 and earlier schedule checkpoints
     * by the wall clock. If that clock jumps back, checkpoints stop until it catches up, and any
     * output that is waiting for a checkpoint stays blocked.
     */
    synchronized boolean isOverdue(long nowNanos) {
        return currentStopNanos < 0
                && nowNanos - lastEventNanos > delayNanos + OVERDUE_MARGIN_NANOS;
    }

    public synchronized void onQmpEvent(String eventName, long nowNanos) {
        lastEventNanos = nowNanos;
        if (eventName.equals("STOP")) {
            isStoppedForDivergence =
                    lastStopNanos >= 0
                            && nowNanos - lastStopNanos < minPeriodicIntervalNanos()
                            && !isNextStopForced;
            isNextStopForced = false;
            currentStopNanos = nowNanos;
            lastStopNanos = nowNanos;
        } else if (eventName.equals("RESUME") && currentStopNanos >= 0) {
            history.addLast(new Checkpoint(currentStopNanos, nowNanos, isStoppedForDivergence));
            if (history.size() > HISTORY_SIZE) {
                history.removeFirst();
            }
            checkpointCount++;
            divergenceCount += isStoppedForDivergence ? 1 : 0;
            totalPausedNanos += nowNanos - currentStopNanos;
            currentStopNanos = -1;
        }
    }

    private double minPeriodicIntervalNanos() {
        return delayNanos - Math.max(JITTER_NANOS, JITTER_FRACTION * delayNanos);
    }

    public synchronized long checkpointCount() {
        return checkpointCount;
    }

    synchronized long divergenceCount() {
        return divergenceCount;
    }

    synchronized long pausedMillis() {
        return totalPausedNanos / 1_000_000;
    }

    /**
     * Returns the count, the divergence count and the median pause of the checkpoints that ended
     * after the given time.
     */
    synchronized CheckpointDelayPolicy.Sample sampleSince(long sinceNanos) {
        var checkpoints =
                history.stream()
                        .filter(checkpoint -> checkpoint.resumedAtNanos() > sinceNanos)
                        .toList();
        return new CheckpointDelayPolicy.Sample(
                checkpoints.size(),
                (int) checkpoints.stream().filter(Checkpoint::causedByDivergence).count(),
                Duration.ofNanos(
                        checkpoints.stream()
                                .mapToLong(Checkpoint::pauseNanos)
                                .sorted()
                                .skip(checkpoints.size() / 2)
                                .findFirst()
                                .orElse(0)));
    }

    /** Returns the longest pause that ended after the given time or is still in progress. */
    public synchronized Duration longestPause(long sinceNanos, long nowNanos) {
        long currentMillis = currentStopNanos < 0 ? 0 : (nowNanos - currentStopNanos) / 1_000_000;
        return Duration.ofMillis(Math.max(currentMillis, maxPauseMillisSince(sinceNanos)));
    }

    synchronized long maxPauseMillisSince(long sinceNanos) {
        return history.stream()
                        .filter(checkpoint -> checkpoint.resumedAtNanos() > sinceNanos)
                        .mapToLong(Checkpoint::pauseNanos)
                        .max()
                        .orElse(0)
                / 1_000_000;
    }
}
