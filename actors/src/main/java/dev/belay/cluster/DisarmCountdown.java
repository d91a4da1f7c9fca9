package dev.belay.cluster;

import dev.belay.decision.cluster.DisarmPeriod;
import java.time.Duration;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Counts down the period for which an operator has disarmed the cluster (suspended automatic
 * failover). Every node runs its own countdown, so the period ends even if one node fails. A node
 * starts counting, on its monotonic clock, when it is notified of the period. This class is
 * thread-safe.
 */
public final class DisarmCountdown {
    /**
     * The time left in a disarm period.
     *
     * @param periodNumber the sequence number of the period, or 0 if no countdown has started
     */
    public record Remaining(long periodNumber, Duration duration) {}

    /** Clock differences up to this size are too small to matter in the displayed end time. */
    private static final Duration CLOCK_TOLERANCE = Duration.ofSeconds(2);

    private final InstantSource wallClock;
    private final LongSupplier monotonicNanos;
    private long currentPeriodNumber;
    private long deadlineNanos;
    private Optional<DisarmPeriod> adjustedPeriod = Optional.empty();

    public DisarmCountdown() {
        this(InstantSource.system(), System::nanoTime);
    }

    /** Creates a countdown that uses the wall clock only for display. */
    DisarmCountdown(InstantSource wallClock, LongSupplier monotonicNanos) {
        this.wallClock = wallClock;
        this.monotonicNanos = monotonicNanos;
    }

    /**
     * Starts counting down the given duration, unless this period or a later period is already
     * being counted.
     */
    public synchronized void start(long periodNumber, Duration duration) {
        if (periodNumber > currentPeriodNumber) {
            currentPeriodNumber = periodNumber;
            adjustedPeriod = Optional.empty();
            deadlineNanos = monotonicNanos.getAsLong() + duration.toNanos();
        }
    }

    public synchronized Remaining remaining() {
        var duration =
                Duration.ofNanos(
                        currentPeriodNumber == 0 ? 0 : deadlineNanos - monotonicNanos.getAsLong());
        return new Remaining(currentPeriodNumber, duration.isNegative() ? Duration.ZERO : duration);
    }

    /**
     * Converts the period to this node's wall clock, which may differ from the clock of the node
     * that stored the period. The result is stable unless a clock jumps.
     */
    synchronized DisarmPeriod toLocalClock(long periodNumber, DisarmPeriod storedPeriod) {
        if (currentPeriodNumber != periodNumber) {
            return storedPeriod;
        }
        var endsAt = wallClock.instant().plus(remaining().duration());
        var period = adjustedPeriod.orElse(storedPeriod);
        if (Duration.between(period.until(), endsAt).abs().compareTo(CLOCK_TOLERANCE) > 0) {
            var startedAt = endsAt.minus(storedPeriod.duration()).truncatedTo(ChronoUnit.SECONDS);
            period =
                    new DisarmPeriod(
                            startedAt,
                            storedPeriod.duration(),
                            storedPeriod.requestedBy(),
                            storedPeriod.reason());
            adjustedPeriod = Optional.of(period);
        }
        return period;
    }

    /**
     * Returns the time left in the given disarm period, or empty if this process is not counting it
     * down.
     */
    public Optional<Duration> remainingTime(long periodNumber) {
        var remaining = remaining();
        return remaining.periodNumber() == periodNumber
                ? Optional.of(remaining.duration())
                : Optional.empty();
    }
}
