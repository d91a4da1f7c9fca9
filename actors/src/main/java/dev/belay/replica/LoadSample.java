package dev.belay.replica;

/**
 * The average load of a server or VM over a sampling interval. Disk I/O and network traffic are in
 * bytes per second.
 *
 * @param at the sample time in seconds since 1970
 * @param cpuPercent the utilization across all CPUs
 * @param memoryBytes the memory in use on a server, or the resident memory of a VM
 * @param diskFreeBytes the free space in the server's disk directory
 */
public record LoadSample(
        long at,
        double cpuPercent,
        long memoryBytes,
        long diskReadBytes,
        long diskWriteBytes,
        long networkInBytes,
        long networkOutBytes,
        long diskFreeBytes,
        long diskTotalBytes) {}
