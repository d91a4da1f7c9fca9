package dev.belay.decision.server;

import dev.belay.decision.Component.Health;
import java.time.Duration;

/**
 * Tells a slow disk from a busy one. Writes wait on both, but a busy disk completes a lot of work
 * meanwhile.
 *
 * @param slowSamples how many consecutive samples found the disk slow
 * @param slowFor the time that these samples cover
 */
public record DiskSpeedHistory(boolean isFast, int slowSamples, Duration slowFor) {
    public static final DiskSpeedHistory EMPTY = new DiskSpeedHistory(false, 0, Duration.ZERO);

    public static final Duration SLOW_WRITE = Duration.ofMillis(100);

    // Even an old hard disk exceeds one of these rates when it is saturated.
    private static final int BUSY_REQUESTS_PER_SECOND = 50;
    private static final int BUSY_BYTES_PER_SECOND = 10_000_000;

    private static final Duration MIN_SLOW_TIME = Duration.ofSeconds(6);

    /** A pause of the server or a single hung write affects only one sample. */
    private static final int MIN_SLOW_SAMPLES = 3;

    /** Adds the duration of a test write, and the work that the disk completed in the interval. */
    public DiskSpeedHistory with(Duration interval, Duration write, long requests, long bytes) {
        double seconds = interval.toNanos() / 1e9;
        if (write.compareTo(SLOW_WRITE) < 0) {
            return new DiskSpeedHistory(true, 0, Duration.ZERO);
        }
        return requests >= BUSY_REQUESTS_PER_SECOND * seconds
                        || bytes >= BUSY_BYTES_PER_SECOND * seconds
                ? EMPTY
                : new DiskSpeedHistory(false, slowSamples + 1, slowFor.plus(interval));
    }

    public Health health() {
        if (slowSamples >= MIN_SLOW_SAMPLES && slowFor.compareTo(MIN_SLOW_TIME) >= 0) {
            return Health.DEGRADED;
        }
        return isFast ? Health.HEALTHY : Health.UNKNOWN;
    }
}
