package dev.belay.qemu.pair;

import dev.belay.decision.replica.CheckpointDelayPolicy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * The checkpoints of a primary in lockstep, as QEMU tells them: the guest stops, and runs again.
 * Thread-safe.
 *
 * <p>As measured, QEMU counts the delay from one stop to the next, give or take some 30 ms. One
 * that comes before its time was asked for: by the comparison of what the two copies say, or by us.
 */
public final class CheckpointTracker {
    private static final int HISTORY_SIZE = 64;
    private static final long JITTER_NANOS = 40_000_000;
    private static final double JITTER_FRACTION = 0.15;

    /** On a busy machine one is late now and then. */
    private static final long OVERDUE_NANOS = 500_000_000;

    private record Checkpoint(long stopNanos, long resumeNanos, boolean causedByDivergence) {
        private long pauseNanos() {
            return resumeNanos - stopNanos;
        }
    }

    /** The newest last. */
    private final Deque<Checkpoint> history = new ArrayDeque<>();

    private long delayNanos;
    private long lastStopNanos = -1;
    private long lastEventNanos = System.nanoTime();
    private long currentStopNanos = -1;
    private boolean nextIsForced;
    private boolean causedByDivergence;
    private long count;
    private long divergenceCount;
    private long pausedNanos;

    CheckpointTracker(Duration delay) {
        this.delayNanos = delay.toNanos();
    }

    /** Setting the delay makes QEMU take a checkpoint at once. */
    synchronized void onDelayChanged(Duration delay) {
        delayNanos = delay.toNanos();
        nextIsForced = true;
    }

    /** The next one is asked for by us, and says nothing about the guest. */
    synchronized void onCheckpointForced() {
        nextIsForced = true;
    }

    /** Found so; nothing is taken for that. */
    synchronized void restoreDelay(Duration delay) {
        delayNanos = delay.toNanos();
    }

    /**
     * QEMU counts by the wall clock, up to 11.1: when that is set back, it passes none for as long,
     * and whatever the two copies say in other words is never heard.
     */
    synchronized boolean isOverdue(long now) {
        return currentStopNanos < 0 && now - lastEventNanos > delayNanos + OVERDUE_NANOS;
    }

    synchronized void onEvent(String name, long now) {
        lastEventNanos = now;
        if (name.equals("STOP")) {
            causedByDivergence = lastStopNanos >= 0 && now - lastStopNanos < minPeriodicIntervalNanos() && !nextIsForced;
            nextIsForced = false;
            currentStopNanos = now;
            lastStopNanos = now;
        } else if (name.equals("RESUME") && currentStopNanos >= 0) {
            history.addLast(new Checkpoint(currentStopNanos, now, causedByDivergence));
            if (history.size() > HISTORY_SIZE) {
                history.removeFirst();
            }
            count++;
            divergenceCount += causedByDivergence ? 1 : 0;
            pausedNanos += now - currentStopNanos;
            currentStopNanos = -1;
        }
    }

    private double minPeriodicIntervalNanos() {
        return delayNanos - Math.max(JITTER_NANOS, JITTER_FRACTION * delayNanos);
    }

    public synchronized long count() {
        return count;
    }

    synchronized long divergenceCount() {
        return divergenceCount;
    }

    synchronized long pausedMillis() {
        return pausedNanos / 1_000_000;
    }

    /** Those that ended after {@code since}. */
    synchronized CheckpointDelayPolicy.Sample sampleSince(long since) {
        var checkpoints = history.stream().filter(checkpoint -> checkpoint.resumeNanos() > since).toList();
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

    synchronized long maxPauseMillisSince(long since) {
        return history.stream()
                        .filter(checkpoint -> checkpoint.resumeNanos() > since)
                        .mapToLong(Checkpoint::pauseNanos)
                        .max()
                        .orElse(0)
                / 1_000_000;
    }
}
