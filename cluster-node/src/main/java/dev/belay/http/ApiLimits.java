package dev.belay.http;

import java.time.Duration;

/**
 * The timeouts and limits of the HTTP API.
 *
 * @param requestTimeout how long to wait for one reply from the cluster
 * @param heartbeatInterval the time between heartbeats on an idle event stream
 * @param maxVms the maximum number of VMs in the cluster
 * @param rate the request rate limit of this node
 */
public record ApiLimits(
        Duration requestTimeout, Duration heartbeatInterval, int maxVms, Rate rate) {
    /**
     * A rate limit.
     *
     * @param perSecond the sustained rate
     * @param burst the number of requests allowed at once after a quiet period
     */
    public record Rate(int perSecond, int burst) {}

    /** The largest number of VMs that {@code belay bench scale} tests. */
    private static final int MAX_VMS = 5000;

    /**
     * Keep {@code requestTimeout} below half of the HTTP server's timeout, because the HTTP request
     * that creates a VM waits for two cluster replies in a row.
     */
    public static final ApiLimits DEFAULT =
            new ApiLimits(
                    Duration.ofSeconds(10), Duration.ofSeconds(10), MAX_VMS, new Rate(200, 1000));

    ApiLimits withMaxVmsAndRate(int newMaxVms, Rate newRate) {
        return new ApiLimits(requestTimeout, heartbeatInterval, newMaxVms, newRate);
    }
}
