package dev.belay.cluster;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Detects servers that respond but cannot get a lease even though the cluster has quorum. Their VMs
 * would stay paused indefinitely, so after a timeout they are treated as failed, like unresponsive
 * servers.
 */
final class WithoutLease {
    private final Duration patience;
    private final Map<ServerName, Duration> since = new HashMap<>();

    WithoutLease(Duration patience) {
        this.patience = patience;
    }

    /**
     * @param without whether the server is responding and eligible for a lease, but has none
     * @param now the observer's monotonic time
     */
    void see(ServerName server, boolean without, Duration now) {
        if (without) {
            since.putIfAbsent(server, now);
        } else {
            since.remove(server);
        }
    }

    boolean isLost(ServerName server, Duration now) {
        var began = since.get(server);
        return began != null && now.minus(began).compareTo(patience) > 0;
    }
}
