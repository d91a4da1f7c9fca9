package dev.belay.qemu.site;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * One point in time of a VM, apart from the disks' data.
 *
 * @param takenAt by the standby's clock, just before it asked for the snapshot
 * @param attempt the planned takeover for which the VM was already stopped, or 0
 * @param spec the source's specification, in the format that users write. It is empty if the disks
 *     are this site's own from before a takeover.
 */
public record Point(
        Instant takenAt,
        long attempt,
        boolean shouldRun,
        String spec,
        List<TransferRequest.Disk> disks) {
    public Optional<TransferRequest.Disk> disk(String name) {
        return disks.stream().filter(disk -> disk.name().equals(name)).findFirst();
    }
}
