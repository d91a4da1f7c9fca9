package dev.belay.decision;

import java.time.Duration;
import java.util.List;

/**
 * What one server found out about a VM's writable shared disks.
 *
 * @param conflicts why a disk must not be given to a VM, such as its use by another client
 * @param hazards why the storage would accept the late writes of a failed server
 * @param lockedPaths the files on which this server got a lock that all servers tried to get
 * @param lockLease the longest time for which a file server keeps the locks of a failed server
 * @param isComplete whether the server could check every disk
 */
public record SharedDiskReport(
        List<String> conflicts,
        List<String> hazards,
        List<String> lockedPaths,
        Duration lockLease,
        boolean isComplete) {
    public SharedDiskReport {
        conflicts = List.copyOf(conflicts);
        hazards = List.copyOf(hazards);
        lockedPaths = List.copyOf(lockedPaths);
    }
}
