package dev.belay.model;

/**
 * A request to copy a backup and its chain off site, and then to apply the job's retention there.
 */
public record OffsiteCopy(
        String directory,
        OffsiteRepository repository,
        int keepLast,
        CalendarRetention retention) {}
