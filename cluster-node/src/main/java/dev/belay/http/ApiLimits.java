package dev.belay.http;

import java.time.Duration;

/**
 * How long the endpoint waits, and how much it takes.
 *
 * @param requestTimeout how long it waits for one answer of the cluster
 * @param heartbeatInterval the time between two signs of life on a quiet event stream
 * @param maxVms how many the cluster may have
 * @param rate how many requests this node answers
 */
public record ApiLimits(Duration requestTimeout, Duration heartbeatInterval, int maxVms, Rate rate) {
    /**
     * How many requests are answered.
     *
     * @param perSecond in the long run
     * @param burst after a while with fewer
     */
    public record Rate(int perSecond, int burst) {}

    /** The largest cluster that {@code belay bench scale} measures. */
    private static final int MAX_VMS = 5000;

    /** A creation asks twice; both together stay below the server's own time-out. */
    public static final ApiLimits DEFAULT =
            new ApiLimits(
                    Duration.ofSeconds(10), Duration.ofSeconds(10), MAX_VMS, new Rate(200, 1000));

    ApiLimits withMaxVmsAndRate(int newMaxVms, Rate newRate) {
        return new ApiLimits(requestTimeout, heartbeatInterval, newMaxVms, newRate);
    }
}
