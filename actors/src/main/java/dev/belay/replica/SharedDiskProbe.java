package dev.belay.replica;

import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import java.time.Duration;
import java.util.List;

/**
 * Asks all servers at once to inspect writable shared disks. Each tries to lock the same byte of
 * each file, so if they see each other's locks, only one succeeds.
 *
 * @param lockOffset chosen at random, far from the bytes that QEMU locks
 * @param areDisksNew whether to look for other users of the disks
 * @param devicesInUse the paths of all VMs' shared LUNs and block devices, which a new disk must
 *     not be another name for
 */
public record SharedDiskProbe(
        VmName vm,
        List<DiskSpec> disks,
        long lockOffset,
        boolean areDisksNew,
        List<String> devicesInUse) {
    /** A report that arrives later is ignored. */
    public static final Duration TIMEOUT = Duration.ofSeconds(6);

    /** How long a server keeps the locks that it got. */
    public static final Duration LOCK_TIME = TIMEOUT.plusSeconds(2);

    public SharedDiskProbe {
        disks = List.copyOf(disks);
        devicesInUse = List.copyOf(devicesInUse);
    }
}
