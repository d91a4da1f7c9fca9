package dev.belay.decision;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * How a VM's shared disks affect its failover.
 *
 * @param hazard why the storage would accept the late writes of a failed server, and the remedy
 * @param unsafeServers the servers that have to pass the check before the hazard ends
 * @param lockLease how long a failover may have to wait for a file server to release the locks
 */
public record SharedDiskStatus(
        Optional<String> hazard, List<ServerName> unsafeServers, Duration lockLease) {
    public static final SharedDiskStatus SAFE =
            new SharedDiskStatus(Optional.empty(), List.of(), Duration.ZERO);

    public SharedDiskStatus {
        unsafeServers = List.copyOf(unsafeServers);
    }
}
