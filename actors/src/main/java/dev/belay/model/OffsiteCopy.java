package dev.belay.model;

/**
 * A request to copy a backup and its chain off site, and then to apply the job's retention there.
 *
 * @param firstVmId the VM's first ID, which it keeps through renames and restores; empty if unknown
 */
public record OffsiteCopy(
        String directory,
        OffsiteRepository repository,
        int keepLast,
        CalendarRetention retention,
        @Since(5) String firstVmId) {}
