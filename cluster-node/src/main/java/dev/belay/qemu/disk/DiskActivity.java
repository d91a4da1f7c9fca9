package dev.belay.qemu.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The reads and writes that a block device has completed since boot. */
record DiskActivity(long requests, long bytes) {
    private static final int SECTOR_BYTES = 512;

    /**
     * Reads the counters of the device that holds the directory. File systems such as ZFS and Btrfs
     * have no single device, so all devices count for them. That errs toward calling a disk busy.
     */
    static DiskActivity of(Path directory) throws IOException {
        long device = (Long) Files.getAttribute(directory, "unix:dev");
        var major = Long.toString((device >> 8) & 0xfff);
        var minor = Long.toString((device & 0xff) | ((device >> 12) & 0xfff00));
        var total = new DiskActivity(0, 0);
        for (var line : Files.readAllLines(Path.of("/proc/diskstats"))) {
            var fields = line.strip().split(" +", -1);
            long requests = Long.parseLong(fields[3]) + Long.parseLong(fields[7]);
            long bytes = (Long.parseLong(fields[5]) + Long.parseLong(fields[9])) * SECTOR_BYTES;
            if (fields[0].equals(major) && fields[1].equals(minor)) {
                return new DiskActivity(requests, bytes);
            }
            total = new DiskActivity(total.requests + requests, total.bytes + bytes);
        }
        return total;
    }
}
