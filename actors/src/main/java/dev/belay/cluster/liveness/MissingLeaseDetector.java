package dev.belay.cluster.liveness;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Detects servers that respond but cannot get a lease even though the cluster has quorum. A server
 * without a lease keeps its VMs paused. After a timeout, the server is treated as failed, so that
 * its VMs can run elsewhere.
 */
final class MissingLeaseDetector {
    private final Duration timeout;
    private final Map<ServerName, Duration> missingSince = new HashMap<>();

    MissingLeaseDetector(Duration timeout) {
        this.timeout = timeout;
    }

    /**
     * Records a server's lease status.
     *
     * @param leaseMissing whether the server is responding and eligible for a lease, but has none
     * @param now this node's monotonic time
     */
    void setLeaseMissing(ServerName server, boolean leaseMissing, Duration now) {
        if (leaseMissing) {
            missingSince.putIfAbsent(server, now);
        } else {
            missingSince.remove(server);
        }
    }

    boolean hasTimedOut(ServerName server, Duration now) {
        var since = missingSince.get(server);
        return since != null && now.minus(since).compareTo(timeout) > 0;
    }
}
