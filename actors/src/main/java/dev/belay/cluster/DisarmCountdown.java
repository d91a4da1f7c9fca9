package dev.belay.cluster;

import dev.belay.decision.cluster.DisarmPeriod;
import java.time.Duration;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * What is left of a disarming, counted by this process since it heard of it, on its own clock that
 * never jumps. So it does not matter what the nodes' other clocks say, and whichever of them
 * decides next goes on counting. Thread-safe.
 */
public final class DisarmCountdown {
    /**
     * @param number of the disarming; 0: none was heard of
     */
    record Remaining(long number, Duration duration) {}

    /** A smaller difference misleads nobody who reads when the disarming ends. */
    private static final Duration CLOCK_TOLERANCE = Duration.ofSeconds(2);

    private final InstantSource clock;
    private final LongSupplier nanoClock;
    private long currentDisarmNumber;
    private long deadlineNanos;
    private Optional<DisarmPeriod> adjustedPeriod = Optional.empty();

    public DisarmCountdown() {
        this(InstantSource.system(), System::nanoTime);
    }

    /**
     * @param clock this node's wall clock, for people
     * @param nanoClock a clock that never jumps
     */
    DisarmCountdown(InstantSource clock, LongSupplier nanoClock) {
        this.clock = clock;
        this.nanoClock = nanoClock;
    }

    /**
     * Notes how much of this disarming is left now. If it is being counted already, that goes on.
     */
    synchronized void start(long disarmNumber, Duration duration) {
        if (disarmNumber > currentDisarmNumber) {
            currentDisarmNumber = disarmNumber;
            adjustedPeriod = Optional.empty();
            deadlineNanos = nanoClock.getAsLong() + duration.toNanos();
        }
    }

    synchronized Remaining remaining() {
        var duration = Duration.ofNanos(currentDisarmNumber == 0 ? 0 : deadlineNanos - nanoClock.getAsLong());
        return new Remaining(currentDisarmNumber, duration.isNegative() ? Duration.ZERO : duration);
    }

    /**
     * The disarming with its times as this node's clock reads them, in case the clock of the node
     * that stored it differs. They stay the same each time, as long as no clock jumps.
     */
    synchronized DisarmPeriod toLocalClock(long disarmNumber, DisarmPeriod storedPeriod) {
        if (currentDisarmNumber != disarmNumber) {
            return storedPeriod;
        }
        var endsAt = clock.instant().plus(remaining().duration());
        var period = adjustedPeriod.orElse(storedPeriod);
        if (Duration.between(period.until(), endsAt).abs().compareTo(CLOCK_TOLERANCE) > 0) {
            var startedAt = endsAt.minus(storedPeriod.duration()).truncatedTo(ChronoUnit.SECONDS);
            period = new DisarmPeriod(startedAt, storedPeriod.duration(), storedPeriod.requestedBy(), storedPeriod.reason());
            adjustedPeriod = Optional.of(period);
        }
        return period;
    }

    /** What is left of this disarming; empty: this process was not told when it began. */
    public Optional<Duration> remainingTime(long disarmNumber) {
        var remaining = remaining();
        return remaining.number() == disarmNumber ? Optional.of(remaining.duration()) : Optional.empty();
    }
}
