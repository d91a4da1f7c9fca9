package dev.belay.qemu.disk;

/**
 * A moment in the history of one disk copy. Its {@link ChangeMap} tells which chunks were written
 * since.
 *
 * @param timeline a random number for one period in which the copy was open. A copy that was rolled
 *     back continues on a new timeline, and so never accepts a point from its lost future.
 */
public record ChangePoint(long timeline, int generation) {}
