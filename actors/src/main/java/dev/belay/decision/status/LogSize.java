package dev.belay.decision.status;

/**
 * How much the cluster log takes on one voter.
 *
 * @param events those that are not trimmed
 * @param bytes without the archive
 * @param freeBytes on its file system
 */
public record LogSize(long events, long bytes, long archiveBytes, long freeBytes) {}
