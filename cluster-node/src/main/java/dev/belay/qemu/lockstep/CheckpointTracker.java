package dev.belay.qemu.lockstep;

import dev.belay.decision.status.Concern;
import dev.belay.decision.status.StallHistory;
import dev.belay.model.VmName;
import dev.belay.qemu.relay.RelayStatus;
import dev.belay.replica.LockstepStatistics;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Computes a primary's {@link LockstepStatistics} from QEMU's STOP and RESUME events and the
 * relay's counters. This class is thread-safe.
 */
public final class CheckpointTracker {
    private static final long PERIOD_NANOS = 5_000_000_000L;
    private static final long NANOS_PER_MILLI = 1_000_000;
    private static final int MAX_PAUSES_PER_PERIOD = 1000;

    /** Allows for checkpoints that are occasionally late on a busy machine. */
    private static final long OVERDUE_MARGIN_NANOS = 200_000_000;

    private final VmName vm;
    private final Duration interval;
    private final Duration latencyBudget;

    private final List<Long> pausesInPeriod = new ArrayList<>();
    private long periodStartNanos;
    private long lastEventNanos = System.nanoTime();
    private boolean isPaused;
    private long pauseCount;
    private long totalPausedNanos;

    private RelayStatus firstStatus = RelayStatus.INITIAL;
    private RelayStatus statusAtPeriodStart = RelayStatus.INITIAL;
    private RelayStatus latestStatus = RelayStatus.INITIAL;
    private Duration longestCheckpoint = Duration.ZERO;
    private Optional<LockstepStatistics> lastPeriod = Optional.empty();
    private StallHistory stalls;
    private long checkpointsAtLastSecond;

    public CheckpointTracker(VmName vm, Duration interval, Duration latencyBudget) {
        this.vm = vm;
        this.interval = interval;
        this.latencyBudget = latencyBudget;
        this.stalls = StallHistory.empty(latencyBudget);
    }

    public synchronized void onQmpEvent(String eventName, long nowNanos) {
        if (isPaused && eventName.equals("RESUME")) {
            pauseCount++;
            totalPausedNanos += nowNanos - lastEventNanos;
            if (pausesInPeriod.size() < MAX_PAUSES_PER_PERIOD) {
                pausesInPeriod.add((nowNanos - lastEventNanos) / NANOS_PER_MILLI);
            }
        }
        isPaused = eventName.equals("STOP");
        lastEventNanos = nowNanos;
    }

    public synchronized void onRelayStatus(RelayStatus status, long nowNanos) {
        latestStatus = status;
        longestCheckpoint = Collections.max(List.of(longestCheckpoint, status.longestCheckpoint()));
        if (lastPeriod.isEmpty()) {
            firstStatus = status;
            statusAtPeriodStart = status;
        }
        if (lastPeriod.isEmpty() || nowNanos - periodStartNanos >= PERIOD_NANOS) {
            lastPeriod = Optional.of(summarizePeriod(nowNanos - periodStartNanos));
            pausesInPeriod.clear();
            periodStartNanos = nowNanos;
            statusAtPeriodStart = status;
        }
    }

    private LockstepStatistics summarizePeriod(long lengthNanos) {
        var pauses =
                pausesInPeriod.isEmpty() ? List.of(0L) : pausesInPeriod.stream().sorted().toList();
        long count = latestStatus.checkpoints() - statusAtPeriodStart.checkpoints();
        long bytes = latestStatus.sentBytes() - statusAtPeriodStart.sentBytes();
        return new LockstepStatistics(
                vm,
                0,
                0,
                0,
                Optional.of(latestStatus.sentBytes() - firstStatus.sentBytes()),
                Math.round(count * 10e9 / lengthNanos) / 10.0,
                pauses.get(pauses.size() / 2),
                pauses.getLast(),
                count == 0 ? Optional.empty() : Optional.of(bytes / count),
                interval.toMillis(),
                latencyBudget.toMillis());
    }

    /** Returns the current totals, with the other values from the last period of five seconds. */
    public synchronized Optional<LockstepStatistics> statistics() {
        return lastPeriod.map(period ->
                period.withTotals(
                        pauseCount,
                        latestStatus.onDemandCheckpoints() - firstStatus.onDemandCheckpoints(),
                        totalPausedNanos / NANOS_PER_MILLI));
    }

    /**
     * Returns how many checkpoints the secondary has loaded, which a RESUME event does not prove.
     */
    public synchronized long checkpointCount() {
        return latestStatus.checkpoints();
    }

    /**
     * Returns the longest time that a checkpoint has held the guest's I/O since the last call. Call
     * this once a second.
     */
    public synchronized Duration takeLongestCheckpoint() {
        var longest = longestCheckpoint;
        // A checkpoint that lasts several seconds is one stall.
        stalls =
                stalls.afterSecond(
                        checkpointCount() > checkpointsAtLastSecond ? longest : Duration.ZERO);
        checkpointsAtLastSecond = checkpointCount();
        longestCheckpoint = Duration.ZERO;
        return longest;
    }

    public synchronized Optional<Concern> stallConcern() {
        return stalls.concern(vm);
    }

    public synchronized boolean isOverdue(long nowNanos) {
        return !isPaused && nowNanos - lastEventNanos > interval.toNanos() + OVERDUE_MARGIN_NANOS;
    }
}
