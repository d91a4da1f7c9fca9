package dev.belay.replica;

/**
 * The load of a server or VM, averaged over the time before {@code at}. Rates are per second.
 *
 * @param at seconds since 1970
 * @param cpuPercent of all its CPUs
 * @param memoryBytes in use on a server, or resident for a VM
 * @param diskFreeBytes in the disk directory of the server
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
